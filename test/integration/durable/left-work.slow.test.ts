/** Contexts that end during an invoke or a callback, which later invocations can't see. */
import type { DurableContext } from '@aws/durable-execution-sdk-js';
import { describe, expect, test } from 'vitest';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { allowWarning } from '../../support/stage/warnings.ts';
import { type Branch, fail, failLater, forever, HOUR, open } from './blocks.ts';
import { type Execution, useRunner } from './rig.ts';

useRunner();

/** @param inner runs a branch in a block of another lock */
type Shape = (context: DurableContext, inner: (branch: Branch) => Branch) => PromiseLike<unknown>;

const invoke: Branch = (context) => context.invoke('worker', {});
const askWorker: Branch = (context) => context.waitForCallback(async () => undefined);
const wait: Branch = (context) => context.wait({ minutes: 1 });

/** Runs a block that suspends after the shape, and tells whether its lock stays held. */
async function keepsLock(library: Library, shape: Shape, more: Partial<Execution> = {}) {
  allowWarning('HOLDFAST_STILL_RUNNING');
  // A process gives each warning once, and another file expects the one about the lock `it`.
  const { run, lock } = open(library, 'outer');
  const work: Execution['work'] = (holdfast, context) => {
    let count = 0;
    const use = (name: string, context: DurableContext, branch: Branch) =>
      library.usingDurably(context, holdfast.lock(name), (_, child) => branch(child), HOUR);
    const inner = (branch: Branch): Branch => {
      const name = `inner/${count++}`;
      return (child) => use(name, child, branch);
    };
    return use('outer', context, async (child) => {
      await shape(child, inner);
      return wait(child).then(() => 'done');
    });
  };
  const { result, error } = await run(work, { worker: forever, ...more });
  expect(error ?? result).toBe('done');
  return (await lock.explain()).holders.length > 0;
}

const FAILED_MAP: Shape = (context) =>
  context.map([0, 1], (child, item) => (item === 0 ? invoke(child) : fail(child)));

describe('a block keeps its lock through a suspension', async () => {
  const library = await loadLibrary();

  guarantee(
    'after a map has failed during an invoke',
    { without: 'durable-left-work-unrecorded' },
    (library) => keepsLock(library, FAILED_MAP),
  );

  guarantee(
    'after a parallel has failed before its replay has reached an invoke',
    { without: 'durable-left-work-unreplayed' },
    (library) => {
      let starts = 0;
      const slowInReplay: Branch = (child) => (starts++ === 0 ? invoke(child) : forever());
      return keepsLock(library, (context) => context.parallel([slowInReplay, failLater]));
    },
  );

  const SHAPES: Record<string, Shape> = {
    'a parallel that needs one success': (context) =>
      context.parallel([invoke, wait], { completionConfig: { minSuccessful: 1 } }),
    'a branch that throws before any step': (context) =>
      context.parallel([invoke, () => Promise.reject(new Error('no'))]),
    'a failed map in a child context': (context, inner) =>
      context.runInChildContext(async (child) => void (await FAILED_MAP(child, inner))),
    'a failed map in an inner block': (context, inner) =>
      inner(async (child) => void (await FAILED_MAP(child, inner)))(context),
    'a parallel that fails during a callback': (context) =>
      context.parallel([askWorker, failLater]),
    'a child context that has not awaited its callback': (context) =>
      context.runInChildContext(async (child) => void (await child.createCallback())),
  };

  test.each(Object.entries(SHAPES))('after %s', async (_, shape) => {
    expect(await keepsLock(library, shape)).toBe(true);
  });

  guarantee(
    'and a crash at any checkpoint',
    { without: 'durable-left-work-unrecorded' },
    async (library) => {
      for (let crashing = 0, points = Infinity; crashing < points; crashing += 1) {
        points = 0;
        const crashesAt = (point: string) =>
          point.startsWith('after checkpoint') && points++ === crashing;
        if (!(await keepsLock(library, FAILED_MAP, { crashesAt }))) return false;
      }
      return true;
    },
  );
});

describe('a block frees its lock after a suspension', async () => {
  const library = await loadLibrary();
  const worker = async () => 'done';

  const SHAPES: Record<string, Shape> = {
    'a map whose invokes have ended': (context) => context.map([0, 1], invoke),
    'a parallel that has failed beside a wait': (context) => context.parallel([wait, fail]),
    'a parallel that has failed after its invoke': (context) =>
      context.parallel([(child) => invoke(child).then(() => fail(child)), forever]),
    'a parallel that has failed beside an invoke of the block': (context) =>
      Promise.all([invoke(context), context.parallel([wait, fail])]),
  };

  test.each(Object.entries(SHAPES))('that follows %s', async (_, shape) => {
    expect(await keepsLock(library, shape, { worker })).toBe(false);
  });

  guarantee(
    'in which one branch has ended before the replay of another has reached its invoke',
    { without: 'durable-slow-replay-counts-as-left-work' },
    async (library) => {
      const finished = Promise.withResolvers<string>();
      const finishWorker: Branch = (context) => context.step(async () => finished.resolve('done'));
      const shape: Shape = (context, inner) =>
        Promise.all([
          inner(invoke)(context),
          context.runInChildContext(wait).then(() => finishWorker(context)),
        ]);
      return !(await keepsLock(library, shape, { worker: () => finished.promise }));
    },
  );
});
