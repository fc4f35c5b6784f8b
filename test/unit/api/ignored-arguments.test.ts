/** JavaScript programs that pass a function or a number where other libraries take one. */
import { expect, test } from 'vitest';
import type { Holdfast } from '../../../lib/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { loadUnusedLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

type Program = (holdfast: Holdfast) => unknown;

const lib = await loadUnusedLibrary();
const work = () => {};
const later = Promise.resolve({ timeoutMs: 1_000 });
const pool = (holdfast: Holdfast) => lib.semaphore(holdfast, 'it', { permits: 20 });
const bank = (holdfast: Holdfast) => lib.transactions(holdfast, { tables: { items: ['id'] } });

function call<Target>(target: Target, name: keyof Target, ...all: unknown[]): unknown {
  return Reflect.apply(target[name] as () => unknown, target, all);
}

test.each<[string, string, Program]>([
  ['lock(name, work)', 'lock(...).using(work)', (h) => call(h, 'lock', 'a', work)],
  ['lock(name, 5000)', 'using(work, { leaseMs })', (h) => call(h, 'lock', 'a', 5_000)],
  ['lock(name, 30, options)', '{ leaseMs }', (h) => call(h, 'lock', 'a', 30, { retries: 1 })],
  ['lock(name, options, work)', 'takes no function', (h) => call(h, 'lock', 'a', { ttl: 1 }, work)],
  ['election(name, work)', '.lead(value, work)', (h) => call(h, 'election', 'a', work)],
  ['locks(names, 5000, work)', '.using(work)', (h) => call(lib, 'locks', h, ['a'], 5_000, work)],
  ['readWriteLock(name, work)', '.write.using(', (h) => call(lib, 'readWriteLock', h, 'a', work)],
  ['semaphore(…, work)', '.using(', (h) => call(lib, 'semaphore', h, 'a', { permits: 2 }, work)],
  ['slots(…, work)', '.keep(work)', (h) => call(lib, 'slots', h, 'a', { size: 2 }, work)],
  ['lock(kind, id)', 'no further argument', (h) => call(h, 'lock', 'order', 'a7')],
  ['lock(kind, id, options)', 'no further', (h) => call(h, 'lock', 'order', 'a7', { leaseMs: 9 })],
  ['lock(name, signal)', 'using()', (h) => call(h, 'lock', 'a', new AbortController().signal)],
  ['locks(names, names)', 'no further argument', (h) => call(lib, 'locks', h, ['a'], ['b'])],
  ['onceControl(kind, id)', 'no further', (h) => call(lib, 'onceControl', h, 'order', 'a7')],
  ['once(key, work, promise)', 'await', (h) => call(lib, 'once', h, 'a', work, later)],
  ['transact(work, promise)', 'await', (h) => call(bank(h), 'transact', work, later)],
  ['using(work, promise)', 'await', (h) => call(pool(h), 'using', work, later)],
  ['valueFor(user)', "user's id", (h) => call(lib.config(h, 'a'), 'valueFor', { id: 7 })],
  ['acquire(options, work)', 'using(', (h) => call(h.lock('a'), 'acquire', {}, work)],
  ['tryAcquire(options, work)', 'using(', (h) => call(lib.locks(h, ['a']), 'tryAcquire', {}, work)],
  ['acquire(work)', 'using(', (h) => call(pool(h), 'acquire', work)],
  ['acquire(2)', '{ permits }', (h) => call(pool(h), 'acquire', 2)],
  ['using(work, 2)', '{ permits }', (h) => call(pool(h), 'using', work, 2)],
  ['observe(listener)', 'for await', (h) => call(h.election('a'), 'observe', work)],
  ['config.watch({}, listener)', 'for await', (h) => call(lib.config(h, 'a'), 'watch', {}, work)],
  ['group.watch({}, listener)', 'for await', (h) => call(lib.group(h, 'a'), 'watch', {}, work)],
  ['follow(listener)', 'watch()', (h) => call(lib.group(h, 'a'), 'follow', work)],
  ['ready(listener)', 'watch()', (h) => call(lib.config(h, 'a', { fallback: 1 }), 'ready', work)],
  ['names.list(prefix)', 'prefix', (h) => call(lib.names(h, 'a'), 'list', 'ada')],
  ['ready(5000)', 'timeoutMs', (h) => call(lib.config(h, 'a'), 'ready', 5_000)],
  ['config.watch', 'for await', (h) => call(lib.config(h, 'a'), 'watch', work)],
  ['group.watch', 'for await', (h) => call(lib.group(h, 'a'), 'watch', work)],
  ['lock.acquire', 'using(work', (h) => call(h.lock('a'), 'acquire', work)],
  ['locks.tryAcquire', 'using(work', (h) => call(lib.locks(h, ['a']), 'tryAcquire', work)],
])('%s is refused before any request, with %s', async (_, advice, program) => {
  const stage = new Stage(lib);
  const { holdfast } = stage.process('a');
  const refusal = { code: 'invalid-argument', message: expect.stringContaining(advice) };
  await expect(async () => program(holdfast)).rejects.toMatchObject(refusal);
  await stage.advance(1_000);
  expect(stage.ledger.arrivals).toEqual([]);
});

guarantee(
  'a number after the name of a lock is refused, also if it counts up from 0',
  { without: 'number-taken-for-an-index' },
  async (library) => {
    const { holdfast } = new Stage(library).process('a');
    const open = async (shard: number) => call(holdfast, 'lock', 'shard', shard);
    const results = await Promise.allSettled([0, 1, 2, 1].map(open));
    return results.every((it) => it.status === 'rejected' && it.reason.code === 'invalid-argument');
  },
);

test.each([0, 1, 2])('%i in place of options is refused, as any other number is', async (count) => {
  const { holdfast } = new Stage(lib).process('a');
  const explain = async () => call(holdfast.lock('a'), 'explain', count);
  await expect(explain).rejects.toMatchObject({ code: 'invalid-argument' });
});

test('release({ permits }) warns that it frees all permits', async () => {
  const warnings = captureWarnings();
  const stage = new Stage(lib);
  const permits = pool(stage.process('a').holdfast);
  const hold = await stage.run(permits.acquire({ permits: 3 }));
  await stage.run(Promise.resolve(call(hold, 'release', { permits: 1 })));
  expect(warnings).toEqual([expect.stringContaining('frees all')]);
  expect((await stage.run(permits.tryAcquire({ permits: 20 }))).acquired).toBe(true);
});

test('indexes, elements, results, and the context of a hook are valid', async (context) => {
  const warnings = captureWarnings();
  const program: Program = async (holdfast) => {
    const lock = holdfast.lock.bind(holdfast);
    const names = Array<string>(1_200).fill('a');
    names.map(lock);
    new Map([[8_080, 'a']]).forEach(lock);
    new Map([['first', 'a']]).forEach(lock);
    new Set(['a']).forEach(lock);
    // As the `mapValues` of a library calls it.
    call(holdfast, 'lock', 'a', 'first', { first: 'a' });
    names.map(lib.onceControl.bind(null, holdfast));
    Array.prototype.map.call({ 0: 'a', length: 1 }, lock);
    const limits = lib.config(holdfast, 'a', { fallback: 1 });
    for (const id of [7, { toString: () => 'ada' }, undefined]) await call(limits, 'valueFor', id);
    const permits = pool(holdfast);
    await Promise.all([work, work, work].map((...all) => call(permits, 'using', ...all)));
    await Promise.all([7, work].map((...all) => call(permits, 'acquire', ...all)));
    for (const result of [5_000, work, { count: 1 }, { permits: 2, city: 'Oslo' }]) {
      const hold = await permits.acquire();
      await Promise.resolve(result).then(hold.release.bind(hold));
    }
    await call(lib.group(holdfast, 'a'), 'follow', context);
  };
  const stage = new Stage(lib);
  await stage.run(Promise.resolve(program(stage.process('a').holdfast)));
  expect(warnings).toEqual([]);
});
