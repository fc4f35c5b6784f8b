import { expect, test } from 'vitest';
import { once, schedule } from '../../../lib/api/once.ts';
import type { Hold } from '../../../lib/index.ts';
import { sleep } from '../../../lib/util/clock.ts';
import { guarantee } from '../../mutation/control.ts';
import { Stage } from '../../support/stage.ts';
import { TransactionStage } from '../../support/transactions.ts';
import { captureWarnings } from '../../support/warnings.ts';

guarantee(
  'a function of once() that releases its hold in a transaction runs once',
  { without: 'job-released-by-a-transaction' },
  async (library) => {
    const stage = new TransactionStage(library);
    let runs = 0;
    const order = (label: string) => {
      const { holdfast } = stage.process(label);
      const shop = library.transactions(holdfast, { tables: { items: ['id'] } });
      return library.once(holdfast, 'order', async (hold) => {
        runs += 1;
        await shop.transact((tx) => {
          tx.put('items', { id: 'a', value: runs });
          tx.release(hold);
        });
        await sleep(stage.clock, 500);
      });
    };
    await stage.run(Promise.all([order('a'), order('b')]));
    return runs === 1 && stage.storedValue('a') === '1';
  },
);

guarantee(
  'a function of once() that releases its hold and then throws has failed',
  { without: 'job-interrupted-by-its-own-release' },
  async (library) => {
    const stage = new TransactionStage(library);
    let runs = 0;
    const work = async (hold: Hold) => {
      runs += 1;
      await hold.release();
      if (runs === 1) throw new Error('no mail');
    };
    const call = library.once(stage.process('a').holdfast, 'order', work);
    return (await stage.run(call.catch(String))) === 'Error: no mail' && runs === 1;
  },
);

guarantee(
  'a function of once() runs once through an outage that its lease outlasts',
  { without: 'once-gives-up-within-its-lease' },
  async (library) => {
    const stage = new Stage(library);
    const [a, b] = await stage.processes('a', 'b');
    let runs = 0;
    const work = () => sleep(stage.clock, 1_000).then(() => ++runs);
    const pay = ({ holdfast }: typeof a) =>
      library.once(holdfast, 'pay', work, { leaseMs: 120_000 }).catch(String);
    const first = pay(a);
    await stage.advance(500);
    const duplicate = pay(b);
    a.network.isolate();
    await stage.advance(50_000);
    a.network.heal();
    return `${await stage.run(Promise.all([first, duplicate]))}` === '1,1';
  },
);

/** Ways to leave a loop when the signal aborts, and what a shutdown makes of each. */
const LOOPS = [
  {
    way: 'throws',
    goesOn: ({ signal }: Hold) => signal.throwIfAborted() === undefined,
    runs: 2,
    warnings: 0,
  },
  { way: 'returns', goesOn: ({ signal }: Hold) => !signal.aborted, runs: 1, warnings: 1 },
];

for (const feature of ['once', 'schedule']) {
  test.each(LOOPS)(
    `a run of ${feature} that $way at a shutdown is not lost silently`,
    async (loop) => {
      const warnings = captureWarnings();
      const stage = new Stage();
      const [old, next] = await stage.processes('old', 'next');
      let runs = 0;
      const work = async (hold: Hold) => {
        runs += 1;
        for (let row = 0; row < 60 && loop.goesOn(hold); row += 1) await sleep(stage.clock, 1_000);
      };
      const start = ({ holdfast }: typeof old) =>
        feature === 'once'
          ? once(holdfast, 'migrate', work).catch(String)
          : schedule(holdfast, 'migrate', '47 * * * *', work);
      start(old);
      await stage.until(() => runs === 1);
      await stage.run(old.holdfast.close());
      start(next);
      await stage.advance(120_000);
      expect(runs).toBe(loop.runs);
      expect(warnings.filter((text) => text.includes('throwIfAborted'))).toHaveLength(
        loop.warnings,
      );
    },
  );
}
