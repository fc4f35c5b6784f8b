import {
  DynamoDBClient,
  PutItemCommand,
  TransactWriteItemsCommand,
  UpdateItemCommand,
} from '@aws-sdk/client-dynamodb';
import type { TransactWriteCommandInput } from '@aws-sdk/lib-dynamodb';
import { beforeAll, describe, expect, test } from 'vitest';
import { Holdfast } from '../../../lib/api/holdfast.ts';
import { config } from '../../../lib/config/index.ts';
import { sequence } from '../../../lib/naming/index.ts';
import { transactions } from '../../../lib/transaction/index.ts';
import { createPlainTable } from '../../support/tables/create-plain-table.ts';
import { lackOf } from './capabilities.ts';
import { ENGINES, TABLE, useEngine } from './engines.ts';

const ACCOUNTS = ['a', 'b'].map((id) => ['accounts', { id }] as const);

describe.each(ENGINES.filter(({ name }) => name !== 'memory'))('transactions: $name', (engine) => {
  const running = useEngine(engine);
  const open = () => {
    const holdfast = new Holdfast({ table: TABLE, clientConfig: running().client });
    return { holdfast, shop: transactions(holdfast, { tables: { accounts: ['id'] } }) };
  };
  beforeAll(async () => {
    if (engine.unavailable !== undefined) return;
    await createPlainTable(running().client ?? {}, 'accounts');
  });

  test.beforeEach((context) => {
    if (engine.unavailable !== undefined) context.skip(engine.unavailable);
  });

  test('take effect one after the other, or fail with a reason', async () => {
    const { holdfast, shop } = open();
    const first = shop.transact((tx) => {
      for (const [, { id }] of ACCOUNTS) tx.put('accounts', { id, balance: 100 });
    });
    if (lackOf(engine.name, 'transactions') !== undefined) {
      await expect(first).rejects.toThrow(/holdfast\/local/);
      await holdfast.close();
      return;
    }
    await first;
    const transfer = async () => {
      await shop.transact(async (tx) => {
        const [from, to] = await tx.getAll(ACCOUNTS);
        tx.update('accounts', { id: 'a' }, { set: { balance: Number(from?.balance) - 1 } });
        tx.update('accounts', { id: 'b' }, { set: { balance: Number(to?.balance) + 1 } });
      });
    };
    await Promise.all(Array.from({ length: 8 }, transfer));
    expect((await shop.read(ACCOUNTS)).map((account) => account?.balance)).toEqual([92, 108]);
    await holdfast.close();
  });

  test('add exactly, from 0, and without losing a concurrent addition', async () => {
    const { holdfast, shop } = open();
    const key = { id: 'sum' };
    const add = (balance: number) =>
      shop.transact((tx) =>
        tx.update('accounts', key, { add: { balance, count: 1 }, mustExist: false }),
      );
    await Promise.all([0.1, 0.2].map(add));
    expect(await shop.read([['accounts', key]])).toEqual([{ ...key, balance: 0.3, count: 2 }]);
    const { value } = await shop.transact((tx) => {
      tx.update('accounts', key, { add: { balance: -0.1 } });
      return tx.get('accounts', key);
    });
    expect(value).toEqual({ ...key, balance: 0.2, count: 2 });
    expect(await shop.read([['accounts', key]])).toEqual([value]);
    await holdfast.close();
  });

  test('commit a group in order, without its failures and replays', async () => {
    const { holdfast, shop } = open();
    const key = { id: 'payer' };
    await shop.transact((tx) => {
      tx.put('accounts', { ...key, balance: 10 });
      tx.put('accounts', { id: 'payee/2' });
    });
    const pay = (amounts: readonly number[]) =>
      shop.transactAllSettled(
        amounts,
        async (tx, amount) => {
          const balance = Number((await tx.get('accounts', key))?.balance) - amount;
          tx.update('accounts', key, { set: { balance } });
          await tx.insert('accounts', { id: `payee/${amount}`, balance: amount });
          if (balance < 0) throw new Error('overdrawn');
          return balance;
        },
        { key: (amount) => `pay/${amount}` },
      );
    expect(await pay([4, 7, 2, 5, 4])).toMatchObject([
      { value: { value: 6, isReplay: false } },
      { reason: { message: 'overdrawn' } },
      { reason: { code: 'check-failed' } },
      { value: { value: 1, isReplay: false } },
      { value: { value: 6, isReplay: true } },
    ]);
    expect(await pay([5])).toMatchObject([{ value: { value: 1, isReplay: true } }]);
    const ids = ['payer', 'payee/4', 'payee/7', 'payee/2', 'payee/5'];
    const items = await shop.read(ids.map((id) => ['accounts', { id }]));
    expect(items.map((item) => item?.balance)).toEqual([1, 4, undefined, undefined, 5]);
    await holdfast.close();
  });

  test('notice a foreign update beside values of every type', async () => {
    const { holdfast, shop } = open();
    const client = new DynamoDBClient(running().client ?? {});
    const bytes = new Uint8Array([1]);
    const all = {
      sets: [new Set(['b', 'a']), new Set([2, 1.5]), new Set([bytes])],
      bytes,
      empty: [[], {}, '', null, false],
    };
    await shop.transact((tx) =>
      tx.put('accounts', { id: 'typed', ...all, map: { all, count: 0 } }),
    );
    const update = new UpdateItemCommand({
      TableName: 'accounts',
      Key: { id: { S: 'typed' } },
      UpdateExpression: 'SET #map.#count = :ten',
      ExpressionAttributeNames: { '#map': 'map', '#count': 'count' },
      ExpressionAttributeValues: { ':ten': { N: '10' } },
    });
    let sent: Promise<unknown> | undefined;
    const committed = await shop.transact(async (tx) => {
      const item = await tx.get<{ map: { count: number } }>('accounts', { id: 'typed' });
      sent ??= client.send(update);
      await sent;
      tx.put('accounts', { ...item, copy: item?.map.count });
      return item?.map.count;
    });
    expect(committed).toMatchObject({ value: 10, attempts: 2 });
    client.destroy();
    await holdfast.close();
  });

  test('work beside both clients of the SDK', async () => {
    const { holdfast, shop } = open();
    const client = new DynamoDBClient(running().client ?? {});
    const hold = await holdfast.lock('clients').acquire();
    const TableName = 'accounts';
    await client.send(new PutItemCommand(hold.fence({ TableName, Item: { id: { S: 'p' } } })));
    const Update = hold.fence({ TableName, Key: { id: { S: 'd' } }, UpdateExpression: 'REMOVE a' });
    const guarded = { TransactItems: [hold.guard({ marshalled: true }), { Update }] };
    await client.send(new TransactWriteItemsCommand(guarded));
    const elements: TransactWriteCommandInput['TransactItems'] = [
      { Put: { TableName, Item: { id: 'p', a: 1 }, ExpressionAttributeValues: {} } },
      { Delete: { TableName, Key: { id: 'd' }, ConditionExpression: 'attribute_exists(fence)' } },
      hold.guard(),
    ];
    await shop.transact((tx) => {
      for (const element of elements) tx.add(element);
    });
    const items = await shop.read(['p', 'd'].map((id) => [TableName, { id }]));
    expect(items).toEqual([{ id: 'p', a: 1, fence: hold.token }, undefined]);
    await hold.release();
    await expect(client.send(new TransactWriteItemsCommand(guarded))).rejects.toThrow(/cancelled/i);
    client.destroy();
    await holdfast.close();
  });

  test('say which table is missing, and where', async () => {
    const put = async (own: string, table: string, key?: string) => {
      await using holdfast = new Holdfast({ table: own, clientConfig: running().client });
      const shop = transactions(holdfast, { tables: { [table]: ['id'] } });
      await shop.transact((tx) => tx.put(table, { id: 'a' }), key ? { key } : {});
    };
    await expect(put(TABLE, 'nowhere')).rejects.toThrow(
      /your table 'nowhere' does not exist at \S+:\d+(?!.*table create)/,
    );
    for (const key of [undefined, 'k']) {
      await expect(put('nowhere', 'accounts', key)).rejects.toThrow(
        /table 'nowhere' does not exist at .*table create/,
      );
    }
  });

  test('can include other primitives', async (context) => {
    const lack = lackOf(engine.name, 'transactions');
    if (lack !== undefined) context.skip(lack);
    const { holdfast, shop } = open();
    const [guarding, ending] = [holdfast.lock('guarding'), holdfast.lock('ending')];
    const [guard, hold] = [await guarding.acquire(), await ending.acquire()];
    const notice = config<string>(holdfast, 'notice');
    const close = () =>
      shop.transact(
        async (tx) => {
          tx.guard(guard);
          tx.release(hold);
          await tx.check('accounts', { id: 'none' }, (account) => account === undefined);
          tx.delete('accounts', { id: 'c' });
          await tx.publish(notice, 'c is closed');
          return tx.next(sequence(holdfast, 'closed accounts'));
        },
        { key: 'close c' },
      );
    expect(await close()).toMatchObject({ value: 1, isReplay: false });
    expect(await close()).toMatchObject({ value: 1, isReplay: true });
    expect((await ending.explain()).holders).toEqual([]);
    expect(await notice.get()).toMatchObject({ value: 'c is closed', version: 1 });
    await guard.release();
    const late = shop.transact((tx) => tx.guard(guard));
    await expect(late).rejects.toMatchObject({ code: 'hold-ended' });
    await holdfast.close();
  });
});
