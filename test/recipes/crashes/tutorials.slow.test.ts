/** The tutorials' functions. */
import { expect } from 'vitest';
import { config } from '../../../lib/config/index.ts';
import { readBlock } from '../blocks.ts';
import { describeProgram } from './program.ts';
import { startTables } from './tables.ts';

const { stack, scan } = await startTables({ data: ['id'] });
const CUSTOMERS = ['ada', 'bob'];
const publish = (salesOpen: boolean) => config(stack.holdfast, 'sales').publish({ salesOpen });

describeProgram<string>(stack, "the CDK app's checkout, which sells a seat once", {
  source: readBlock({ path: 'docs/start/cdk-app.md', has: 'await sales.get()' }),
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
