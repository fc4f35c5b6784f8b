import { describe, expect, test } from 'vitest';
import { config } from '../../../lib/config/index.ts';
import { transactions } from '../../../lib/transaction/index.ts';
import { Stage } from '../../support/stage.ts';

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
