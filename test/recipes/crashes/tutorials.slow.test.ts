/** The tutorials' functions. `inherited.slow.test.ts` has the first version of "Sell a seat". */
import { expect } from 'vitest';
import { config } from '../../../lib/config/index.ts';
import { RETIRED, readBlock } from '../blocks.ts';
import { describeProgram } from './program.ts';
import { startTables } from './tables.ts';

const { stack, scan, recordEvents } = await startTables({ data: ['id'] });
const CUSTOMERS = ['ada', 'bob'];
const publish = (salesOpen: boolean) => config(stack.holdfast, 'sales').publish({ salesOpen });

describeProgram<{ body: string }>(stack, 'the sale that numbers its orders without gaps', {
  source: readBlock({ path: 'docs/sell-a-seat.md', has: 'export const handler' }).replace(
    /^async function sell\(.+?^}$/ms,
    () => readBlock({ path: RETIRED, has: 'tx.next(numbers)' }),
  ),
  events: CUSTOMERS.map((userId, index) => ({
    headers: { 'idempotency-key': 'k1' },
    requestContext: { authorizer: { iam: { userId } } },
    body: JSON.stringify({ seat: `A${index + 1}` }),
  })),
  async check(responses) {
    const orders = responses.map(({ body }) => JSON.parse(body));
    expect(orders.map(({ orderId }) => orderId).sort(), 'no gap').toEqual([1, 2]);
    expect(await scan('data')).toMatchObject([
      ...orders.toSorted((a, b) => a.orderId - b.orderId),
      ...orders.map(({ seat, orderId }) => ({ id: `seat/${seat}`, order: orderId })),
    ]);
  },
  controls: [
    {
      title: 'with a number from outside the transaction',
      find: 'tx.next(numbers)',
      replace: 'numbers.next()',
      fault: 'kill-before',
      violation: 'no gap',
    },
  ],
});

describeProgram<string>(stack, "the CDK app's checkout, which sells a seat once", {
  source: readBlock({ path: 'docs/cdk-app.md', has: 'await sales.get()' }),
  events: CUSTOMERS.map((customer) => ({ seat: 'A7', customer })),
  setup: () => publish(true),
  async check(answers) {
    expect(answers.toSorted(), 'one buyer').toEqual(['taken', 'yours']);
    expect(await scan('data')).toMatchObject([{ customer: CUSTOMERS[answers.indexOf('yours')] }]);
  },
  controls: [
    {
      title: "if it doesn't recognize the buyer",
      find: 'sale.customer === customer',
      replace: 'false',
      fault: 'kill-after',
      violation: 'one buyer',
    },
  ],
});

describeProgram(stack, "the CDK app's subscriber, which records the latest version", {
  source: readBlock({ path: RETIRED, has: 'function saveStatus' }),
  events: [
    ...(await recordEvents(() => publish(true))),
    ...(await recordEvents(() => publish(false))),
  ],
  async check() {
    expect(await scan('data')).toMatchObject([{ id: 'status/default/sales', version: 2 }]);
  },
});
