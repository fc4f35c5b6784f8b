import type { Holdfast } from '../../../lib/index.ts';
import { sleep } from '../../../lib/util/clock.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Library } from '../../mutation/load.ts';
import { Stage } from '../../support/stage.ts';

type Call = (
  holdfast: Holdfast,
  work: () => Promise<void>,
  signal: AbortSignal,
) => Promise<unknown>;

/** Closes a process during a deposit that `call` runs under a lock, and deposits in another. */
async function keepsBothDeposits(library: Library, call: Call): Promise<boolean> {
  const stage = new Stage(library);
  const [a, b] = [stage.process('a').holdfast, stage.process('b').holdfast];
  let balance = 0;
  const deposit = async () => {
    const before = balance;
    await sleep(stage.clock, 2_000);
    balance = before + 1;
  };
  const first = a.lock('account').using(({ signal }) => call(a, deposit, signal));
  const ended = first.catch(String);
  await stage.advance(200);
  const [report] = await stage.run(
    Promise.all([a.close(), b.lock('account').using(deposit), ended]),
  );
  return balance === 2 && report.unreleased.length === 0 && stage.clock.monotonicMs() < 6_000;
}

guarantee(
  'a lock stays while the function of an aborted once() runs under it',
  { without: 'once-outlives-the-lock-around-it' },
  (library) =>
    keepsBothDeposits(library, (holdfast, work, signal) =>
      library.once(holdfast, 'deposit', work, { signal }),
    ),
);

guarantee(
  'a lock stays while the function of an aborted transaction runs under it',
  { without: 'transaction-outlives-the-lock-around-it' },
  (library) =>
    keepsBothDeposits(library, (holdfast, work, signal) =>
      library.transactions(holdfast, { tables: { items: ['id'] } }).transact(work, { signal }),
    ),
);
