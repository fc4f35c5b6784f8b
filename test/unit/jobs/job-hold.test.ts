import type { Hold } from '../../../lib/index.ts';
import { sleep } from '../../../lib/util/clock.ts';
import { guarantee } from '../../mutation/control.ts';
import { TransactionStage } from '../../support/transactions.ts';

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
