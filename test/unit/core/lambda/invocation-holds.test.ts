import { describe, expect, test } from 'vitest';
import type { Holdfast } from '../../../../lib/index.ts';
import { VirtualTable } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { allowWarning, captureWarnings } from '../../../support/stage/warnings.ts';

const LONG = { timeoutMs: 120_000 };
const NEVER = new Promise<never>(() => {});

/** Returns the time at which another process gets the lock. */
async function takenAtMs(table: VirtualTable, name = 'it'): Promise<number> {
  await table.process('next').holdfast.lock(name).acquire();
  return table.clock.monotonicMs();
}

const WAYS = {
  using: (holdfast: Holdfast, work: () => Promise<void>) => holdfast.lock('it').using(work),
  acquire: async (holdfast: Holdfast, work: () => Promise<void>) => {
    const hold = await holdfast.lock('it').acquire();
    await work().finally(() => hold.release());
  },
  'await using': async (holdfast: Holdfast, work: () => Promise<void>) => {
    await using _hold = await holdfast.lock('it').acquire();
    await work();
  },
  'acquire within using': (holdfast: Holdfast, work: () => Promise<void>) =>
    holdfast.lock('outer').using(() => WAYS.acquire(holdfast, work)),
};

for (const [way, workMs, bug] of [
  ['using', 8_000, 'exit-releases-under-work'],
  ['acquire', 900, 'throw-releases-at-once'],
  ['await using', 8_000, 'exit-releases-under-a-block'],
  ['acquire within using', 8_000, 'exit-releases-under-work'],
] as const) {
  guarantee(
    `work under ${way} keeps its lock when a sibling throws`,
    { without: { [bug]: 'keepsLock' } },
    async (lib) => {
      const table = new lib.VirtualTable();
      let endedMs = Number.POSITIVE_INFINITY;
      const fn = table.function(
        'fn',
        ({ holdfast, sleep }) =>
          holdfast.handler(() => {
            const work = async () => {
              await sleep(workMs);
              endedMs = table.clock.monotonicMs();
            };
            const bad = sleep(100).then(() => Promise.reject(new Error('bad record')));
            return Promise.all([WAYS[way](holdfast, work), bad]);
          }),
        LONG,
      );
      const failure = expect(fn.invoke({})).rejects.toThrow('bad record');
      await table.clock.advance(90);
      const nextMs = await table.clock.run(takenAtMs(table));
      await table.clock.run(failure);
      return { keepsLock: endedMs < nextMs, releasesSoonAfter: nextMs < endedMs + 2_000 };
    },
  );
}

for (const way of ['using', 'acquire', 'await using'] as const) {
  guarantee(
    `a timeout leaves a hold from ${way} to its lease`,
    { without: { 'deadline-releases-under-work': 'waitsForLease' } },
    async (library) => {
      captureWarnings();
      const table = new library.VirtualTable();
      const fn = table.function('fn', ({ holdfast }) =>
        holdfast.handler(() => WAYS[way](holdfast, () => NEVER)),
      );
      await expect(table.clock.run(fn.invoke({}))).rejects.toMatchObject({ reason: 'timed-out' });
      const nextMs = await table.clock.run(takenAtMs(table));
      return { waitsForLease: nextMs > 15_000, endsWithLease: nextMs < 23_000 };
    },
  );
}

describe('a handler that returns with work under way', () => {
  test('aborts its signal, and returns when it has ended with its result', async () => {
    const table = new VirtualTable();
    let result: Promise<unknown> = NEVER;
    const fn = table.function('fn', ({ holdfast, sleep }) =>
      holdfast.handler(async () => {
        result = holdfast.lock('it').using(async (hold) => (await hold.whenEnded()).code);
        await sleep(100);
      }),
    );
    await table.clock.run(fn.invoke({}));
    expect(await result).toBe('closed');
    expect(await table.clock.run(takenAtMs(table))).toBeLessThan(300);
  });

  test('waits for closeTimeoutMs, warns, and frees nothing in later invocations', async () => {
    const warnings = captureWarnings();
    const table = new VirtualTable();
    const fn = table.function(
      'fn',
      ({ holdfast, sleep }) =>
        holdfast.handler(async (isFirst) => {
          if (isFirst) void holdfast.lock('stuck').using(() => NEVER);
          await sleep(100);
        }),
      LONG,
    );
    await table.clock.run(fn.invoke(true));
    expect(table.clock.monotonicMs()).toBe(10_100);
    expect(warnings).toEqual([expect.stringContaining("lock 'stuck' is still in use")]);
    await table.clock.run(fn.invoke(false));
    const nextMs = await table.clock.run(takenAtMs(table, 'stuck'));
    expect(nextMs).toBeGreaterThan(20_000);
    expect(nextMs).toBeLessThan(30_100);
  });

  test('leaves the queue after a race against a timer, also beside other handlers', async () => {
    const table = new VirtualTable();
    const lock = table.process('holder').holdfast.lock('it');
    await table.clock.run(lock.acquire());
    const fn = table.function(
      'fn',
      ({ holdfast, sleep }) =>
        holdfast.handler((waits) =>
          waits ? Promise.race([holdfast.lock('it').acquire(), sleep(500)]) : sleep(2_000),
        ),
      { concurrency: 8 },
    );
    void fn.invoke(false);
    await table.clock.run(fn.invoke(true));
    expect((await table.clock.run(lock.explain())).waiting).toEqual([]);
  });

  test.each([1, 8])('releases what it forgot to await, at concurrency %i', async (concurrency) => {
    const table = new VirtualTable();
    const fn = table.function(
      'fn',
      ({ holdfast }) =>
        holdfast.handler(async () => {
          await holdfast.lock('it').acquire();
          void Promise.allSettled([holdfast.lock('late').acquire()]);
        }),
      { concurrency },
    );
    await table.clock.run(fn.invoke({}));
    await table.clock.run(takenAtMs(table));
    expect(await table.clock.run(takenAtMs(table, 'late'))).toBeLessThan(1_000);
  });
});

guarantee(
  'overlapping invocations can share a queue of tasks',
  { without: 'return-ends-shared-work' },
  async (library) => {
    allowWarning('HOLDFAST_STILL_RUNNING');
    const table = new library.VirtualTable();
    const fn = table.function(
      'fn',
      ({ holdfast, sleep }) => {
        // Each task starts in the asynchronous context of the one before it.
        const tasks: (() => Promise<void>)[] = [];
        const next = () => void tasks[0]?.().then(() => tasks.shift() && next());
        const work = (id: number) =>
          holdfast.lock(`order/${id}`).using(async ({ signal }) => {
            await sleep(id === 1 ? 200 : 20_000);
            return !signal.aborted;
          });
        return holdfast.handler(async (id: number) => {
          const isDone = await new Promise((resolve) => {
            if (tasks.push(() => work(id).then(resolve, () => resolve(false))) === 1) next();
          });
          await sleep(100);
          return isDone;
        });
      },
      { ...LONG, concurrency: 8 },
    );
    const first = fn.invoke(1).then((isDone) => isDone && table.clock.monotonicMs() < 1_000);
    const all = Promise.all([first, fn.invoke(2), fn.invoke(3), fn.invoke(4)]);
    return (await table.clock.run(all)).every(Boolean);
  },
);

for (const [what, bug, ending] of [
  ['a lock', 'exit-releases-under-a-block', 'returns'],
  ['a lock', 'exit-releases-under-a-block', 'throws'],
  ['several locks', 'exit-releases-several-locks-under-a-block', 'returns'],
] as const) {
  guarantee(
    `a queued block keeps ${what} when the handler that has started it ${ending}`,
    { without: { [bug]: 'keepsLock' } },
    async (library) => {
      const table = new library.VirtualTable();
      let endedMs = Number.POSITIVE_INFINITY;
      let wasAborted = false;
      const fn = table.function(
        'fn',
        ({ holdfast, sleep }) => {
          const target = what === 'a lock' ? holdfast.lock('it') : library.locks(holdfast, ['it']);
          const task = async () => {
            await using hold = await target.acquire();
            await sleep(8_000);
            [endedMs, wasAborted] = [table.clock.monotonicMs(), hold.signal.aborted];
          };
          const queued = Promise.withResolvers<void>();
          return holdfast.handler(async (isFirst: boolean) => {
            if (!isFirst) return queued.promise;
            // The second handler's task starts in the asynchronous context of the first.
            queued.resolve(task());
            await sleep(200);
            if (ending === 'throws') throw new Error('bad record');
          });
        },
        { ...LONG, concurrency: 8 },
      );
      const calls = Promise.allSettled([fn.invoke(true), fn.invoke(false)]);
      await table.clock.advance(500);
      const nextMs = await table.clock.run(takenAtMs(table));
      await table.clock.run(calls);
      return {
        keepsLock: endedMs <= nextMs,
        goesOn: !wasAborted,
        releasesSoonAfter: nextMs < endedMs + 2_000,
      };
    },
  );
}

test('a callback that outlives all overlapping invocations is left to its lease', async () => {
  captureWarnings();
  const table = new VirtualTable();
  const fn = table.function(
    'fn',
    ({ holdfast }) => holdfast.handler(() => void holdfast.lock('it').using(() => NEVER)),
    { timeoutMs: 30_000, concurrency: 8 },
  );
  await table.clock.run(fn.invoke({}));
  await table.clock.advance(100);
  const nextMs = await table.clock.run(takenAtMs(table));
  expect(nextMs).toBeGreaterThan(30_000);
  expect(nextMs).toBeLessThan(50_000);
});

guarantee(
  'a durable execution that suspends under a callback fails at once',
  { without: 'suspension-unnoticed' },
  async (library) => {
    captureWarnings();
    const table = new library.VirtualTable();
    const fn = table.function('fn', ({ holdfast, sleep }) =>
      holdfast.handler(async () => {
        void holdfast.lock('it').using(() => NEVER);
        await sleep(100);
        return { Status: 'PENDING' };
      }),
    );
    const result = JSON.stringify(await table.clock.run(fn.invoke({ DurableExecutionArn: 'a' })));
    expect(table.clock.monotonicMs()).toBe(100);
    return /FAILED.*usingDurably/.test(result);
  },
);

guarantee(
  'work that outlasts its invocation is advised a timeout only if the function has timed out',
  {
    without: {
      'timeout-advises-the-signal': 'advisesTimeout',
      'return-advises-a-timeout': 'advisesSignal',
    },
  },
  async (library) => {
    const warnings = captureWarnings();
    const table = new library.VirtualTable();
    for (const [name, returnsAfterMs] of [
      ['timed-out', 60_000],
      ['returned', 500],
    ] as const) {
      const fn = table.function(
        name,
        ({ holdfast, sleep }) =>
          holdfast.handler(async () => {
            holdfast
              .lock(name)
              .using(() => sleep(60_000))
              .catch(() => {});
            await sleep(returnsAfterMs);
          }),
        { timeoutMs: 20_000 },
      );
      await table.clock.run(fn.invoke({}).catch(() => {}));
    }
    expect(warnings).toHaveLength(2);
    const [timedOut = '', returned = ''] = warnings;
    return {
      advisesTimeout: /timeout below .*getRemainingTime/.test(timedOut),
      advisesSignal: /Pass hold\.signal/.test(returned),
    };
  },
);
