import { expect, test } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Holdfast } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';

type Call = (
  library: Library,
  holdfast: Holdfast,
  work: () => Promise<void>,
  signal?: AbortSignal,
) => Promise<unknown>;

const callOnce: Call = (library, holdfast, work, signal) =>
  library.once(holdfast, 'deposit', work, { signal });
const transact: Call = (library, holdfast, work, signal) =>
  library.transactions(holdfast, { tables: { items: ['id'] } }).transact(work, { signal });

interface Scene {
  readonly start: (signal?: AbortSignal) => Promise<unknown>;
  readonly signal: AbortSignal;
  readonly close: () => unknown;
  readonly timer: Promise<void>;
}

/** Ways in which the function of `using` ends before a call that it has made. */
const WAYS: Record<string, (scene: Scene) => Promise<unknown>> = {
  'close() aborts it': ({ start, signal, close, timer }) => {
    void timer.then(close);
    return start(signal);
  },
  'a timer wins a race': ({ start, timer }) => Promise.race([start(), timer]),
  'a finally block aborts it': ({ start, timer }) => {
    const controller = new AbortController();
    return Promise.race([start(controller.signal), timer]).finally(() => controller.abort());
  },
  'a sibling throws': ({ start, signal, timer }) =>
    Promise.all([start(signal), timer.then(() => Promise.reject(new Error('no')))]),
};

const RETURNING = ['a timer wins a race', 'a finally block aborts it'];

for (const [name, call, bug] of [
  ['once()', callOnce, 'once-outlives-the-lock-around-it'],
  ['a transaction', transact, 'transaction-outlives-the-lock-around-it'],
] as const) {
  for (const [title, way] of Object.entries(WAYS)) {
    // A function that returns waits only for its transactions.
    if (call === callOnce && RETURNING.includes(title)) continue;
    guarantee(
      `a lock stays under the function of ${name}, if ${title}`,
      // Only a signal ends a call before its function.
      {
        without: {
          [title === 'a timer wins a race' ? 'nested-call-outlives-the-lock' : bug]:
            'losesNoDeposit',
        },
      },
      async (library) => {
        if (title === 'close() aborts it') allowWarning('HOLDFAST_RETURNED_AFTER_ABORT');
        const stage = new Stage(library);
        const [a, b] = [stage.process('a').holdfast, stage.process('b').holdfast];
        let balance = 0;
        const deposit = async () => {
          const before = balance;
          await sleep(stage.clock, 2_000);
          balance = before + 1;
        };
        const start = (signal?: AbortSignal) => call(library, a, deposit, signal);
        const first = a
          .lock('account')
          .using(({ signal }) =>
            way({ start, signal, close: () => a.close(), timer: sleep(stage.clock, 300) }),
          );
        const ended = first.catch(String);
        await stage.advance(200);
        await stage.run(Promise.all([b.lock('account').using(deposit), ended]));
        const { unreleased } = await stage.run(a.close());
        return {
          losesNoDeposit: balance === 2,
          releasesAll: unreleased.length === 0,
          endsInTime: stage.clock.monotonicMs() < 6_000,
        };
      },
    );
  }
}

test('a worker that was started under a lock does not keep it with later transactions', async () => {
  const library = await loadLibrary();
  const stage = new Stage();
  const { holdfast } = stage.process('a');
  const work = async () => {
    for (let job = 0; job < 50; job += 1) {
      void transact(library, holdfast, () => sleep(stage.clock, 300));
      await sleep(stage.clock, 100);
    }
  };
  await stage.run(holdfast.lock('setup').using(() => void work()));
  expect(stage.clock.monotonicMs()).toBeLessThan(1_000);
  await stage.advance(6_000);
});
