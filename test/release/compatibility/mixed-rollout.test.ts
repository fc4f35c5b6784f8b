import { describe, expect, test } from 'vitest';
import { loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { load, RELEASED } from './releases.ts';

const today = await loadLibrary();
const rollout = { steps: [{ percent: 0, forMs: 3_600_000 }] };

describe('a rollout beside the latest release', () => {
  const earlier = load(RELEASED, '', '/config');

  /** Starts a rollout from 'old' to 'new' that has reached nobody yet. */
  async function start() {
    const stage = new Stage();
    const theirs = earlier.config(stage.process('earlier', { library: earlier }).holdfast, 'it');
    const ours = today.config(stage.process('today').holdfast, 'it');
    await stage.run(ours.publish('old'));
    await stage.run(ours.publish('new', { rollout }));
    const values = async () => {
      await stage.advance(60_000);
      const versions = await stage.run(Promise.all([theirs.get(), ours.get()]));
      return versions.map(({ value }) => value);
    };
    return { stage, theirs, ours, values };
  }

  test('stays aborted for our finish(), if the earlier release has aborted it', async () => {
    const { stage, theirs, ours, values } = await start();
    await stage.run(theirs.rollout.abort());
    await expect(stage.run(ours.rollout.finish())).rejects.toMatchObject({
      code: 'rollout-aborted',
    });
    expect(await values()).toEqual(['old', 'old']);
  });

  test('stays aborted for the finish() of the earlier release, if we have aborted it', async () => {
    const { stage, theirs, ours, values } = await start();
    await stage.run(ours.rollout.abort());
    await expect(stage.run(theirs.rollout.finish())).rejects.toMatchObject({
      code: 'rollout-aborted',
    });
    expect(await values()).toEqual(['old', 'old']);
  });
});
