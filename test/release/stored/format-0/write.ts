/** Lets version 0.1.0 write its dump. It has no engine in memory, so it runs in real time. */
import { setTimeout } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { DatedTable } from '../dated-table.ts';
import { TABLE } from '../feature.ts';
import { DUMPED_AT, type Rows } from '../scenes.ts';
import { OLD_FEATURES, type Old } from './features.ts';

/** Holdfast's table, with a transaction whose process was killed once its commit was decided. */
export const UNFINISHED = 'unfinished';
/** The same after the `sweep()` of version 0.1.0. */
export const SWEPT = 'swept';

export async function writeFormat0(old: Old): Promise<Rows> {
  const table = await DatedTable.start(DUMPED_AT);
  const { clientConfig, clock } = table;
  const start = (label: string, options = {}) =>
    new old.Holdfast({ table: TABLE, clientConfig, clock, label, ...options });
  await start('creator').createTable();
  await new DynamoDB(clientConfig).createTable({
    TableName: 'orders',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
  const answers: Record<string, unknown> = {};
  for (const [name, { write }] of Object.entries(OLD_FEATURES)) {
    answers[name] = (await write({ old, start })) ?? null;
  }
  // Lets the holds get their sessions, and the waiters their places.
  await setTimeout(8_000);
  const tables = { [TABLE]: await table.scan(TABLE), orders: await table.scan('orders') };
  const dumpedAt = clock.wallMs();
  return { dumpedAt, answers, tables: { ...tables, ...(await interruptCommit(old, table)) } };
}

async function interruptCommit(old: Old, table: DatedTable): Promise<Rows['tables']> {
  const { clientConfig, clock } = table;
  const { requestHandler } = new DynamoDB(clientConfig).config;
  let isDead = false;
  const handle = async (request: Parameters<typeof requestHandler.handle>[0]) => {
    if (isDead) return new Promise(() => {});
    const response = await requestHandler.handle(request);
    isDead ||= Buffer.from(request.body).includes('"committed"');
    return response;
  };
  const open = (config: object) => {
    const holdfast = new old.Holdfast({
      table: UNFINISHED,
      clientConfig: config,
      clock,
      label: 'shop',
    });
    return old.transactions(holdfast, { tables: { orders: ['id'] }, orphanMs: 200 });
  };
  const order = (tx: Old) => {
    for (const id of ['a', 'b']) tx.put('orders', { id });
    return 7;
  };
  await table.create(UNFINISHED);
  const dying = open({ ...clientConfig, requestHandler: { handle } });
  await dying.transact(order, { idempotencyKey: 'order/8', acknowledge: 'decided' });
  const unfinished = await table.scan(UNFINISHED);
  await setTimeout(1_000);
  await open(clientConfig).sweep();
  return { [UNFINISHED]: unfinished, [SWEPT]: await table.scan(UNFINISHED) };
}
