import { describe, expect, test } from 'vitest';
import type { Hold } from '../../../lib/index.ts';
import { loadLibrary } from '../../mutation/load.ts';
import { buildRelease, LATEST_RELEASE } from '../../support/git/releases.ts';
import { Stage } from '../../support/stage/stage.ts';
import { load } from './releases.ts';

const today = await loadLibrary();

describe('the keys of once beside the latest release', () => {
  const earlier = load(buildRelease(LATEST_RELEASE), '', '/once');

  function open() {
    const stage = new Stage();
    let processes = 0;
    const call = (library: typeof today, work: (hold: Hold) => unknown, options: object = {}) => {
      processes += 1;
      const process = stage.process(`web-${processes}`, { library });
      const ending = library.once(process.holdfast, 'it', work, options).catch(Object);
      return { process, end: () => stage.run(ending) };
    };
    return { stage, call };
  }

  test.each([
    ['that release', earlier, today],
    ["today's code", today, earlier],
  ])('a result of %s is replayed with its types by the other', async (_, first, second) => {
    const { call } = open();
    await call(first, () => ({ at: new Date(0) }), { fingerprint: 1 }).end();
    const replay = await call(second, () => 'again', { fingerprint: 1 }).end();
    expect(replay).toEqual({ at: new Date(0) });
    const other = await call(second, () => 'again', { fingerprint: 2 }).end();
    expect(other).toMatchObject({ code: 'fingerprint-mismatch' });
  });

  test('it skips the work of an ignored result', async () => {
    const { call } = open();
    await call(today, () => 'secret', { ignoreResult: true }).end();
    expect(await call(earlier, () => 'again').end()).toMatchObject({ code: 'result-not-stored' });
  });

  test('it does not repeat a run in doubt, whatever its payload', async () => {
    const { stage, call } = open();
    const stopEarly = async (hold: Hold) => void ((await hold.whenEnded()) && hold.signal.aborted);
    const { process } = call(today, stopEarly, { fingerprint: 1 });
    await stage.advance(1_000);
    await stage.run(process.holdfast.close());
    const retry = await call(earlier, () => 'again', { fingerprint: 2 }).end();
    expect(retry).toMatchObject({ code: 'run-in-doubt' });
  });

  test.each([
    ['that release', earlier, today],
    ["today's code", today, earlier],
  ])('a run of %s that has died is taken over by the other', async (_, first, second) => {
    const { stage, call } = open();
    const { process } = call(first, () => new Promise(() => {}), { fingerprint: 1 });
    await stage.advance(1_000);
    process.die();
    const retry = call(second, (hold) => Object(hold).earlierRun.state, { fingerprint: 1 });
    expect(await retry.end()).toBe('died');
  });
});
