import { expect, test } from 'vitest';
import { config } from '../../lib/config/index.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { captureWarnings } from '../support/stage/warnings.ts';
import { type Edit, findRecipe } from './load.ts';
import { promise } from './promise.ts';

type Handler = (event: object) => Promise<unknown>;

const tables = { data: ['id'] } as const;
const CHECKOUT = ['handler', 'sales', 'data'];
promise<Handler>(
  "the CDK app's seat has one buyer, whose retry succeeds after sales have closed",
  {
    names: CHECKOUT,
    tables,
    controls: [
      {
        find: 'await tx.get(table, key)',
        replace: 'undefined',
        violation: 'not exactly one buyer',
      },
      { find: 'if (sale)', replace: 'if (sale && value.salesOpen)', violation: 'retry rejected' },
    ],
  },
  async (world, recipe) => {
    const sales = config(world.observer(), 'sales');
    await sales.publish({ salesOpen: true });
    const invoke = world.functions(({ holdfast }) => recipe({ holdfast, table: 'data' }));
    const buy = (index: number) => world.retry(() => invoke({ seat: 'A7', customer: `c${index}` }));
    const answers = await world.callers(3, 20, buy);
    world.check([...answers].sort().join() === 'taken,taken,yours', 'not exactly one buyer');
    await sales.publish({ salesOpen: false });
    await world.sleep(10_000);
    world.check((await buy(answers.indexOf('yours'))) === 'yours', 'retry rejected');
  },
);

test("the CDK app's checkout doesn't take its fallback for closed sales", async () => {
  captureWarnings();
  const buyDuringOutage = async (edit?: Edit) => {
    const table = new VirtualTable({ tables });
    const sales = config(table.process('operator').holdfast, 'sales');
    await table.clock.run(sales.publish({ salesOpen: true }));
    const recipe = findRecipe<Handler>(CHECKOUT, edit);
    const checkout = table.function<object, unknown>(
      'checkout',
      ({ holdfast }) => recipe({ holdfast, table: 'data' }),
      { timeoutMs: 30_000 },
    );
    checkout.network.isolate();
    table.clock.startTimer(10_000, () => checkout.network.heal());
    return table.clock.run(checkout.invoke({ seat: 'A7', customer: 'ada' }));
  };
  await expect(buyDuringOutage()).rejects.toThrow('could not be read');
  expect(await buyDuringOutage({ find: 'if (stale)', replace: 'if (false)' })).toBe('closed');
});
