/** Plays the manual's advice on a query in a transaction's callback, with a control for each condition. */
import { expect, test } from 'vitest';
import { transactions } from '../../../lib/transaction/index.ts';
import { describeProgram } from './program.ts';
import { startTables } from './tables.ts';

const { stack, put, scan } = await startTables({
  events: {
    KeySchema: [
      { AttributeName: 'account', KeyType: 'HASH' },
      { AttributeName: 'version', KeyType: 'RANGE' },
    ],
    AttributeDefinitions: [
      { AttributeName: 'account', AttributeType: 'S' },
      { AttributeName: 'version', AttributeType: 'N' },
    ],
  },
});

const EVENT_STORE = `
  import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
  import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
  import { Holdfast } from 'holdfast';
  import { transactions } from 'holdfast/transaction';

  const holdfast = new Holdfast();
  const documents = DynamoDBDocument.from(new DynamoDBClient());
  const bank = transactions(holdfast, { tables: { events: ['account', 'version'] } });
  const account = 'joint';

  async function append({ id, amount }) {
    const { value } = await bank.transact(async (tx) => {
      const { Items } = await documents.query({
        TableName: 'events',
        KeyConditionExpression: 'account = :account',
        ExpressionAttributeValues: { ':account': account },
        ConsistentRead: true,
      });
      if (Items.reduce((sum, item) => sum + item.amount, amount) < 0) return 'refused';
      const version = (Items.at(-1)?.version ?? 0) + 1;
      await tx.insert('events', { account, version, id, amount });
      return 'booked';
    }, { key: id });
    return value;
  }`;

describeProgram<string>(stack, 'an event store that has money for one of two withdrawals', {
  source: `${EVENT_STORE}
    export const handler = holdfast.handler(append);`,
  events: [
    { id: 'w0', amount: -6 },
    { id: 'w1', amount: -6 },
  ],
  setup: () => put('events', { account: 'joint', version: 1, id: 'deposit', amount: 10 }),
  async check(results) {
    expect(results.toSorted(), results.join(' and ')).toEqual(['booked', 'refused']);
    const events = await scan('events', 'version');
    expect(events.reduce((sum, { amount }) => sum + Number(amount), 0)).toBe(4);
  },
  survivesLateWrites: true,
  controls: [
    {
      title: 'with put instead of insert',
      find: 'tx.insert',
      replace: 'tx.put',
      fault: 'overlap',
      violation: 'booked and booked',
    },
    {
      title: 'with the time instead of the next version',
      find: '(Items.at(-1)?.version ?? 0) + 1',
      replace: 'Date.now()',
      fault: 'overlap',
      violation: 'booked and booked',
    },
    {
      title: 'if another writer changes an item of the query',
      find: 'await tx.insert',
      replace: `if (id === 'w1') tx.update('events', { account, version: 1 }, { add: { amount } });
        else await tx.insert`,
      fault: 'overlap',
      violation: 'booked and booked',
    },
    {
      title: 'if one writer appends to another stream than it has queried',
      find: '{ account, version, id, amount }',
      replace: `{ account: id === 'w1' ? 'other' : account, version, id, amount }`,
      fault: 'none',
      violation: 'booked and booked',
    },
    {
      title: 'without a key',
      find: '{ key: id }',
      replace: '{}',
      fault: 'kill-after',
      violation: 'refused and refused',
    },
  ],
});

describeProgram<string[]>(stack, 'an event store that pays out a new deposit', {
  source: `${EVENT_STORE}
    export const handler = holdfast.handler(async () => [
      await append({ id: 'deposit', amount: 10 }),
      await append({ id: 'withdrawal', amount: -6 }),
    ]);`,
  events: [{}],
  async check([results]) {
    expect(results, results?.join(' and ')).toEqual(['booked', 'booked']);
    expect(await scan('events', 'version')).toMatchObject([
      { version: 1, amount: 10 },
      { version: 2, amount: -6 },
    ]);
  },
  controls: [
    {
      title: "with a query that isn't consistent",
      find: 'ConsistentRead: true,',
      replace: '',
      fault: 'none',
      violation: 'booked and refused',
    },
  ],
});

// A crash test has only one overlap in a run.
test('an append that is overtaken twice throws check-failed, and can be repeated', async () => {
  const bank = transactions(stack.holdfast, { tables: { events: ['account', 'version'] } });
  const append = () =>
    bank.transact(
      async (tx) => {
        const next = { account: 'joint', version: (await scan('events')).length + 1 };
        if (next.version <= 2) await put('events', { ...next, id: 'rival' });
        await tx.insert('events', { ...next, id: 'mine' });
      },
      { key: 'mine' },
    );
  await expect(append()).rejects.toMatchObject({ code: 'check-failed' });
  await append();
  expect((await scan('events', 'version')).map(({ id }) => id)).toEqual(['rival', 'rival', 'mine']);
});
