import { describe, expect, test } from 'vitest';
import type { Failure } from '../../../lib/core/table/engine.ts';
import type { ValueMap } from '../../../lib/core/table/value.ts';
import type { WaitOptions } from '../../../lib/core/util/option-checks.ts';
import { type Group, group, type StandardSchema } from '../../../lib/group/index.ts';
import { GroupStage } from '../../support/features/groups.ts';

const OUTAGE: Failure = { reason: 'unavailable', retryable: true, message: 'down' };
const EXPIRY: Failure = { reason: 'access-denied', retryable: true, message: 'expired' };

type Call = (it: Group, options?: WaitOptions) => Promise<unknown>;
const WAITING: Record<string, Call> = {
  join: (it, options) => it.join(options),
  follow: (it, options) => it.follow(options),
  atLeast: (it, options) => it.atLeast(0, options),
};
const watch: Call = (it) => it.watch()[Symbol.asyncIterator]().next();
const view: Call = (it, options) => it.view(options);

describe.each(Object.entries({ ...WAITING, watch }))('%s', (_, call) => {
  test.each([OUTAGE, EXPIRY])('outlasts a table that is $message', async (failure) => {
    const stage = new GroupStage();
    const [a] = await stage.processes('a');
    a.failing = failure;
    const calling = call(stage.group(a));
    await stage.advance(40_000);
    a.failing = undefined;
    expect(await stage.run(calling, 60_000)).toBeDefined();
  });
});

test.each(['join', 'follow'] as const)(
  '%s fails if the instance has never had a response',
  async (name) => {
    const stage = new GroupStage();
    const a = stage.process('a');
    a.failing = OUTAGE;
    const calling = stage.run<unknown>(stage.group(a)[name](), 10_000);
    await expect(calling).rejects.toMatchObject({ code: 'store-unavailable' });
  },
);

describe.each(Object.entries({ ...WAITING, view }))('%s', (_, call) => {
  test('makes one attempt with a timeoutMs of 0', async () => {
    const stage = new GroupStage();
    const [a, b] = await stage.processes('a', 'b');
    expect(await stage.run(call(stage.group(a), { timeoutMs: 0 }))).toBeDefined();
    b.failing = OUTAGE;
    const calling = stage.run(call(stage.group(b), { timeoutMs: 0 }), 4_000);
    await expect(calling).rejects.toMatchObject({ code: 'store-unavailable' });
  });

  test('ends with its signal, and sends nothing after that', async () => {
    const stage = new GroupStage();
    const [a] = await stage.processes('a');
    a.failing = OUTAGE;
    const stop = new AbortController();
    const calling = call(stage.group(a), { signal: stop.signal });
    await stage.advance(1_000);
    stop.abort(new Error('enough'));
    await expect(calling).rejects.toThrow('enough');
    a.failing = undefined;
    await stage.advance(30_000);
    expect(stage.ledger.bill().requests).toBe(0);
  });
});

describe('callers in one process', () => {
  test('keep the pollMs of their own object', async () => {
    const stage = new GroupStage();
    const [a, b] = await stage.processes('a', 'b');
    await stage.run(stage.group(a, { pollMs: 60_000 }).follow());
    const quick = stage.group(a, { pollMs: 200 });
    const following = await stage.run(quick.follow());
    await stage.enters(b);
    await stage.advance(300);
    expect(quick.current?.members).toHaveLength(1);
    following.stop();
    await stage.advance(2_000);
    expect(quick.current?.stale).toBe(false);
  });

  test('share a read, which goes on if one of them gives up', async () => {
    const stage = new GroupStage();
    const [a, b] = await stage.processes('a', 'b');
    await stage.enters(b);
    const before = a.sent.length;
    const stop = new AbortController();
    const first = stage.group(a).view({ signal: stop.signal });
    const others = Array.from({ length: 100 }, () => stage.group(a).view());
    await stage.advance(12);
    stop.abort(new Error('enough'));
    await expect(first).rejects.toThrow('enough');
    for (const { members } of await stage.run(Promise.all(others))) expect(members).toHaveLength(1);
    expect(a.sent.length - before).toBeLessThan(10);
  });

  test('change a member in the order of their calls, unless they give up first', async () => {
    const stage = new GroupStage();
    const [a] = await stage.processes('a');
    const membership = await stage.enters(a);
    const stop = new AbortController();
    const updates = [membership.update({ weight: 2, meta: {} }), membership.update({ weight: 3 })];
    const last = membership.update({ weight: 4 }, { signal: stop.signal });
    stop.abort(new Error('enough'));
    await expect(last).rejects.toThrow('enough');
    await stage.run(Promise.all(updates));
    await stage.advance(1_000);
    expect(stage.memberRows()).toMatchObject([{ member: { weight: 3 } }]);
  });
});

test('meta may be an interface, with optional fields', async () => {
  interface Disks {
    count: number;
    kind?: string | undefined;
  }
  const schema: StandardSchema<unknown, Disks> = {
    '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value: value as Disks }) },
  };
  const joinAny = <Meta extends ValueMap>(it: Group<Meta>, meta: Meta) => it.join({ meta });
  const stage = new GroupStage();
  const [{ holdfast }] = await stage.processes('a');
  const meta: Disks = { count: 4, kind: undefined };
  const untyped = await stage.run(group(holdfast, 'it').join({ meta }));
  await stage.run(untyped.update({ meta }));
  await stage.run(joinAny(group(holdfast, 'it'), { count: 4 }));
  const typed = await stage.run(group(holdfast, 'it', { schema }).join({ meta }));
  expect(stage.memberRows().map(({ member }) => member?.meta)).toEqual(Array(3).fill({ count: 4 }));
  expect(() => group(holdfast, 'it', { schema: undefined as never })).toThrow(/^schema: /);
  // @ts-expect-error a list is no object
  await expect(untyped.update({ meta: [1] })).rejects.toMatchObject({ argument: 'meta' });
  // @ts-expect-error the schema has a number
  await stage.run(typed.update({ meta: { count: 'four' } }));
});
