import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { type Config, config } from '../../../../lib/config/index.ts';
import { transactions } from '../../../../lib/transaction/index.ts';
import { Stage } from '../../../support/stage/stage.ts';

const rollout = { steps: [{ percent: 0, forMs: 60_000 }] };

describe.each(['service', 'lambda'] as const)('in %s mode, current', (mode) => {
  test('shows each change of the process as soon as its call returns', async () => {
    const stage = new Stage();
    const { holdfast } = stage.process('a', { mode });
    const limits = config(holdfast, 'it', { fallback: 0 });
    const currentAfter = (call: Promise<unknown>) => stage.run(call.then(() => limits.current));
    expect(await currentAfter(limits.ready())).toBe(0);
    expect(await currentAfter(limits.publish(1))).toBe(1);
    expect(await currentAfter(limits.update((value = 0) => value + 1))).toBe(2);
    expect(await currentAfter(limits.rollback())).toBe(1);
    expect(await currentAfter(limits.delete())).toBe(0);
    expect(await currentAfter(limits.publish(3, { rollout }))).toBe(0);
    expect(await currentAfter(limits.rollout.finish())).toBe(3);
    expect(await currentAfter(limits.publish(4, { rollout: { steps: [] } }))).toBe(4);
    expect(await currentAfter(limits.rollout.abort())).toBe(3);
    const store = transactions(holdfast, { tables: {} });
    expect(await currentAfter(store.transact((tx) => tx.publish(limits, 5)))).toBe(5);
  });
});

test('a publication shows in the other objects that follow the document, without a read', async () => {
  const stage = new Stage();
  const [a] = await stage.processes('a');
  const reader = config(a.holdfast, 'it', { fallback: 0 });
  await stage.run(reader.ready());
  const sent = a.sent.length;
  const publishing = config(a.holdfast, 'it').publish(1);
  expect(await stage.run(publishing.then(() => reader.current))).toBe(1);
  expect(a.sent.length - sent).toBe(2);
});

test('a process that only publishes sees its value, but reads and reports nothing', async () => {
  const stage = new Stage();
  const [a, b] = await stage.processes('a', 'b');
  await stage.run(config(b.holdfast, 'it').publish(1));
  const limits = config(a.holdfast, 'it', { report: true });
  const sent = a.sent.length;
  await stage.run(limits.publish(2, { rollout }));
  await stage.run(limits.publish(3, { supersede: true }));
  await stage.advance(1_000);
  expect(limits.current).toBe(3);
  // One read of the head, and two writes for each version.
  expect(a.sent.length - sent).toBe(5);
  expect(await stage.run(limits.readers())).toEqual([]);
});

test('a transaction that publishes twice starts over if another process comes first', async () => {
  const stage = new Stage();
  const [a, b] = await stage.processes('a', 'b');
  const [ours, theirs] = [config(a.holdfast, 'it'), config(b.holdfast, 'it')];
  let isFirst = true;
  const committing = transactions(a.holdfast, { tables: {} }).transact(async (tx) => {
    const versions = [await tx.publish(ours, 'one'), await tx.publish(ours, 'two')];
    if (isFirst) await theirs.publish('theirs');
    isFirst = false;
    return versions;
  });
  expect((await stage.run(committing)).value).toEqual([2, 3]);
  const history = await stage.run(theirs.history());
  expect(history.map(({ value }) => value)).toEqual(['two', 'one', 'theirs']);
});

test('a callback of onCommit sees a version that the transaction published after registering it', async () => {
  const stage = new Stage();
  const { holdfast } = stage.process('a');
  const limits = config(holdfast, 'it', { fallback: 0 });
  const seen: number[] = [];
  const committing = transactions(holdfast, { tables: {} }).transact((tx) => {
    tx.onCommit(() => seen.push(limits.current));
    return tx.publish(limits, 1);
  });
  await stage.run(committing);
  expect(seen).toEqual([1]);
});

test.each<[string, (limits: Config<unknown>) => Promise<unknown>]>([
  ['abort', (limits) => limits.rollout.abort()],
  ['supersede', (limits) => limits.publish(3, { rollout, supersede: true })],
])('a process that only publishes leaves its version after %s', async (_, undo) => {
  const stage = new Stage();
  const [a, b] = await stage.processes('a', 'b');
  await stage.run(config(b.holdfast, 'it').publish(1));
  const limits = config(a.holdfast, 'it');
  const steps = [{ percent: 99.9, forMs: 60_000 }];
  await stage.run(limits.publish(2, { rollout: { steps, abortOnReject: true } }));
  expect(limits.current).toBe(2);
  expect(await stage.run(undo(limits).then(() => limits.current))).toBe(1);
});

test('each way to publish runs the schema once, and current has its output', async () => {
  const stage = new Stage();
  const { holdfast } = stage.process('a');
  const checked: number[] = [];
  const schema = z.number().transform((value) => ({ value, run: checked.push(value) }));
  const limits = config(holdfast, 'it', { schema });
  await stage.run(limits.publish(1));
  await stage.run(limits.update(() => 2));
  await stage.run(limits.rollback());
  await stage.run(transactions(holdfast, { tables: {} }).transact((tx) => tx.publish(limits, 3)));
  expect(checked).toEqual([1, 2, 1, 3]);
  expect(limits.current).toEqual({ value: 3, run: 4 });
  expect(Object.isFrozen(limits.current)).toBe(true);
});

test('a rollback of the first version points to deletion', async () => {
  const stage = new Stage();
  const limits = config(stage.process('a').holdfast, 'it');
  await expect(stage.run(limits.rollback())).rejects.toThrow('nothing has been published');
  await stage.run(limits.publish(1));
  await expect(stage.run(limits.rollback())).rejects.toMatchObject({
    code: 'version-missing',
    message: expect.stringContaining('call delete()'),
  });
});
