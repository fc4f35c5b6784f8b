/** Crashes both functions of "Pay for an order". */
import { expect } from 'vitest';
import {
  cancel,
  findImbalances,
  type Order,
  Provider,
  pay,
  STOCK,
  type Step,
  TABLES,
} from '../orders.ts';
import { describeProgram } from './program.ts';
import { readDeclarations } from './source.ts';
import { startTables } from './tables.ts';

const { stack, put, scan } = await startTables(TABLES);
const provider = new Provider();
const path = 'docs/recipes/pay-for-an-order.md';

describeProgram(stack, 'an order that is paid, and canceled at the same time', {
  source: [
    readDeclarations({ path, has: 'function move' }),
    readDeclarations({ path, has: 'function reserve' }),
    readDeclarations(
      { path, has: 'function record' },
      { callProvider: "(step, key, signal) => callService('call', { step, key }, signal)" },
    ),
  ].join('\n'),
  handler: 'api',
  consumers: { steps: { handler: 'worker' } },
  services: { call: ({ step, key }: { step: Step; key: string }) => provider.call(step, key) },
  events: [pay('7'), cancel('7')],
  async setup() {
    provider.effects.clear();
    await put('stock', { sku: 'tea', left: STOCK - 1, cents: 100 });
    await put('orders', { id: '7', customer: 'ada', sku: 'tea', cents: 100, state: 'reserved' });
  },
  async check() {
    const [orders, [tea]] = [await scan('orders'), await scan('stock', 'sku')];
    expect(orders).toMatchObject([{ state: 'canceled' }]);
    const imbalances = findImbalances(orders as unknown as Order[], Number(tea?.left), provider);
    if (imbalances.length > 0) throw new Error(imbalances.join());
  },
  controls: [
    {
      title: 'if it keeps a charge that the cancellation has overtaken',
      find: 'else if (charge)',
      replace: 'else if (false)',
      fault: 'overlap coordination+orders TransactWriteItems #1 messages[0]',
      violation: '7 is canceled, with 1 charges, 0 refunds',
    },
    {
      title: 'without the key for the provider',
      find: 'callProvider(message, key,',
      replace: 'callProvider(message, randomUUID(),',
      fault: 'kill-before coordination+orders TransactWriteItems #1 messages[0]',
      violation: 'with 2 charges',
    },
  ],
});
