/** JavaScript programs that pass a function or a number where other libraries take one. */
import { expect, test } from 'vitest';
import type { Holdfast } from '../../../lib/index.ts';
import { forgetWarnings } from '../../behavior/warnings.ts';
import { loadUnusedLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

type Program = (holdfast: Holdfast) => unknown;

const lib = await loadUnusedLibrary();
const work = () => {};
const pool = (holdfast: Holdfast) => lib.semaphore(holdfast, 'it', { permits: 20 });

function call<Target>(target: Target, name: keyof Target, ...all: unknown[]): unknown {
  return Reflect.apply(target[name] as () => unknown, target, all);
}

/** Runs the program twice. */
async function warningsOf(program: Program) {
  await forgetWarnings(lib);
  const warnings = captureWarnings();
  for (const stage of [new Stage(lib), new Stage(lib)]) {
    await stage.run(Promise.resolve(program(stage.process('a').holdfast)));
  }
  return warnings;
}

test.each<[string, string, Program]>([
  ['lock(name, work)', 'lock(...).using(work)', (h) => call(h, 'lock', 'a', work)],
  ['lock(name, 5000)', 'using(work, { leaseMs })', (h) => call(h, 'lock', 'a', 5_000)],
  ['lock(name, 30, options)', '{ leaseMs }', (h) => call(h, 'lock', 'a', 30, { retries: 1 })],
  ['lock(name, options, work)', 'never runs', (h) => call(h, 'lock', 'a', { ttl: 1 }, work)],
  ['election(name, work)', '.lead(value, work)', (h) => call(h, 'election', 'a', work)],
  ['locks(names, 5000, work)', '.using(work)', (h) => call(lib, 'locks', h, ['a'], 5_000, work)],
  ['readWriteLock(name, work)', '.write.using(', (h) => call(lib, 'readWriteLock', h, 'a', work)],
  ['semaphore(…, work)', '.using(', (h) => call(lib, 'semaphore', h, 'a', { permits: 2 }, work)],
  ['slots(…, work)', '.keep(work)', (h) => call(lib, 'slots', h, 'a', { size: 2 }, work)],
  ['acquire(options, work)', 'using(', (h) => call(h.lock('a'), 'acquire', {}, work)],
  ['tryAcquire(options, work)', 'using(', (h) => call(lib.locks(h, ['a']), 'tryAcquire', {}, work)],
  ['acquire(work)', 'using(', (h) => call(pool(h), 'acquire', work)],
  ['acquire(2)', '{ permits }', (h) => call(pool(h), 'acquire', 2)],
  ['using(work, 2)', '{ permits }', (h) => call(pool(h), 'using', work, 2)],
  [
    'release({ permits })',
    'frees all',
    async (h) => call(await pool(h).acquire({ permits: 3 }), 'release', { permits: 1 }),
  ],
  ['observe(listener)', 'for await', (h) => call(h.election('a'), 'observe', work)],
  ['names.watch(listener)', 'for await', (h) => call(lib.names(h, 'a'), 'watch', work)],
  ['config.watch({}, listener)', 'for await', (h) => call(lib.config(h, 'a'), 'watch', {}, work)],
  ['group.watch({}, listener)', 'for await', (h) => call(lib.group(h, 'a'), 'watch', {}, work)],
  ['follow(listener)', 'watch()', (h) => call(lib.group(h, 'a'), 'follow', work)],
  ['ready(listener)', 'watch()', (h) => call(lib.config(h, 'a', { fallback: 1 }), 'ready', work)],
])('%s gets one warning, with %s', async (_, advice, program) => {
  expect(await warningsOf(program)).toEqual([expect.stringContaining(advice)]);
});

test.each<[string, string, Program]>([
  ['config.watch', 'for await', (h) => call(lib.config(h, 'a'), 'watch', work)],
  ['group.watch', 'for await', (h) => call(lib.group(h, 'a'), 'watch', work)],
  ['lock.acquire', 'using(work', (h) => call(h.lock('a'), 'acquire', work)],
  ['locks.tryAcquire', 'using(work', (h) => call(lib.locks(h, ['a']), 'tryAcquire', work)],
])('%s refuses a callback in place of its options, and shows %s', async (_, advice, program) => {
  const refused: Program = (h) =>
    expect(async () => program(h)).rejects.toMatchObject({ code: 'invalid-argument' });
  expect(await warningsOf(refused)).toEqual([expect.stringContaining(advice)]);
});

test('indexes, elements, results, and the context of a hook get no warning', async (context) => {
  const program: Program = async (holdfast) => {
    const lock = holdfast.lock.bind(holdfast);
    const names = Array<string>(1_200).fill('a');
    names.map(lock);
    Array.from(names, lock);
    new Map([[8_080, 'a']]).forEach(lock);
    const permits = pool(holdfast);
    await Promise.all([work, work, work].map((...all) => call(permits, 'using', ...all)));
    await Promise.all([7, work].map((...all) => call(permits, 'acquire', ...all)));
    for (const result of [5_000, work, { count: 1 }, { permits: 2, city: 'Oslo' }]) {
      const hold = await permits.acquire();
      await Promise.resolve(result).then(hold.release.bind(hold));
    }
    await call(lib.group(holdfast, 'a'), 'follow', context);
  };
  expect(await warningsOf(program)).toEqual([]);
});
