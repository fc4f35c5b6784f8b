import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { announceIfFull } from '../../../functions/sentinel/rollouts.ts';
import { runtimeOf } from '../../../lib/core/runtime/runtime.ts';
import { loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { load, RELEASED } from './releases.ts';

const today = await loadLibrary();

describe('a document beside the latest release', () => {
  const earlier = load(RELEASED, '', '/config');
  const theirsOn = (stage: Stage, options = {}) =>
    earlier.config(stage.process('earlier', { library: earlier }).holdfast, 'it', options);

  test('keeps its stored number of versions while the earlier release publishes and trims', async () => {
    const stage = new Stage();
    const service = today.config(stage.process('service').holdfast, 'it', { versions: 1_000 });
    const operator = today.config(stage.process('operator').holdfast, 'it');
    const theirs = theirsOn(stage);
    await stage.run(service.publish(1));
    for (let value = 2; value <= 110; value += 1) await stage.run(theirs.publish(value));
    await stage.advance(1_000);
    expect(await stage.run(theirs.history({ limit: 1_000 }))).toHaveLength(110);
    for (let value = 111; value <= 120; value += 1) await stage.run(operator.publish(value));
    await stage.advance(1_000);
    expect(await stage.run(theirs.history({ limit: 1_000 }))).toHaveLength(120);
  });

  test('shows the earlier release every kind of edit, and sees its edits', async () => {
    const stage = new Stage();
    const ours = today.config<object>(stage.process('today').holdfast, 'it');
    const theirs = theirsOn(stage);
    const large = Object.fromEntries(Array.from({ length: 101 }, (_, key) => [key, true]));
    const editsOf = () =>
      stage.table
        .snapshot()
        .filter(({ sk }) => `${sk}`.startsWith('version#'))
        .map(({ edited, editDigests }) => (edited ?? editDigests) !== undefined);
    const changes = [
      () => ours.publish({ on: true }),
      () => ours.update(() => ({ on: false })),
      () => ours.publish(large, { expectedVersion: 2 }),
      () => ours.rollback(),
      () => theirs.update(() => ({ on: true })),
    ];
    for (const change of changes) {
      await stage.run(change());
      const { value, version } = await stage.run(ours.get({ maxAgeMs: 0 }));
      expect(await stage.run(theirs.get({ maxAgeMs: 0 }))).toMatchObject({ value, version });
    }
    expect(await stage.run(theirs.history())).toEqual(await stage.run(ours.history()));
    expect(editsOf()).toEqual([false, true, true, true, true]);
  });

  test('lets the earlier release read, pause, and abort a rollout that the sentinel has marked', async () => {
    const stage = new Stage();
    const { holdfast } = stage.process('today');
    const [ours, theirs] = [today.config(holdfast, 'it'), theirsOn(stage)];
    const read = () => stage.run(theirs.get({ maxAgeMs: 0 }));
    const steps = [10, 100].map((percent) => ({ percent, forMs: 60_000 }));
    await stage.run(ours.publish('old'));
    await stage.run(ours.publish('new', { rollout: { steps } }));
    await stage.advance(70_000);
    const unmarked = stage.table.snapshot();
    await stage.run(announceIfFull(runtimeOf(holdfast), 'it'));
    expect(stage.table.snapshot()).not.toEqual(unmarked);
    expect(await read()).toMatchObject({ value: 'new', stale: false });
    await stage.run(theirs.rollout.pause());
    expect(await stage.run(ours.rollout.status())).toMatchObject({ state: 'paused', percent: 100 });
    await stage.run(theirs.rollout.abort());
    expect(await read()).toMatchObject({ value: 'old', stale: false });
  });

  test('shows the earlier release two versions of one transaction, and our rejection', async () => {
    const stage = new Stage();
    const { holdfast } = stage.process('today');
    const ours = today.config(holdfast, 'it');
    const committing = today.transactions(holdfast, { tables: {} }).transact(async (tx) => {
      await tx.publish(ours, 1);
      await tx.publish(ours, 'two');
    });
    await stage.run(committing);
    const options = { schema: z.number(), report: true };
    await stage.run(today.config(stage.process('strict').holdfast, 'it', options).ready());
    await stage.advance(1_000);
    const theirs = theirsOn(stage);
    expect(await stage.run(theirs.history())).toMatchObject([{ value: 'two' }, { value: 1 }]);
    expect(await stage.run(theirs.converged())).toMatchObject({ outcome: 'rejected' });
  });
});
