/** Compares the reads of a local engine that lags with a model that keeps every write and its time. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Message } from '../../lib/local/engine/dynalite.ts';
import type { LocalEngine } from '../../lib/local/engine/local-engine.ts';
import { VirtualClock } from '../../lib/testing/index.ts';
import { expectFound } from '../mutation/control.ts';
import { type Library, loadLibrary } from '../mutation/load.ts';
import { checkProperty } from '../support/runner/check-property.ts';
import { propertySeed } from '../support/runner/seed.ts';

const LAG_MS = 1_000;
/** Stands for Holdfast's table. The names begin alike, as their keys in the store then do. */
const CURRENT = 'items.own';
const TABLES = ['items', 'items-2', CURRENT];
const SORT_KEYS = ['a', 'b'];

/** A write of the item with this sort key. Without a tag, a deletion. */
interface Change {
  readonly table: string;
  readonly sk: string;
  readonly tag: string | undefined;
}

class Past {
  nowMs = 0;
  log: (Change & { visibleAtMs: number })[] = [];

  note(change: Change): void {
    const visibleAtMs = this.nowMs + (change.table === CURRENT ? 0 : LAG_MS);
    this.log.push({ ...change, visibleAtMs });
  }

  /** Returns the items that a read sees, such as `a=x`. */
  items(table: string, { ConsistentRead }: { ConsistentRead?: boolean | undefined }): string[] {
    const seen = this.log.filter(
      (each) => each.table === table && (ConsistentRead || each.visibleAtMs <= this.nowMs),
    );
    return SORT_KEYS.flatMap((sk) => {
      const tag = seen.findLast((each) => each.sk === sk)?.tag;
      return tag === undefined ? [] : [`${sk}=${tag}`];
    });
  }
}

interface Rig {
  readonly past: Past;
  readonly clock: VirtualClock;
  readonly engine: LocalEngine;
  readonly send: (operation: string, input: Message) => Promise<Message>;
}

type Stored = Record<'sk' | 'tag', { S: string }>;
const textsOf = (items: unknown) =>
  (items as (Stored | undefined)[]).flatMap((it) => (it ? `${it.sk.S}=${it.tag.S}` : [])).sort();
const keyOf = (sk: string) => ({ pk: { S: 'p' }, sk: { S: sk } });
const schema = (...names: string[]) =>
  names.map((AttributeName, at) => ({ AttributeName, KeyType: at === 0 ? 'HASH' : 'RANGE' }));

function create({ send }: Rig, TableName: string) {
  const Projection = { ProjectionType: 'ALL' };
  return send('CreateTable', {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: schema('pk', 'sk'),
    AttributeDefinitions: ['pk', 'sk', 'tag'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    GlobalSecondaryIndexes: [{ IndexName: 'global', KeySchema: schema('tag'), Projection }],
    LocalSecondaryIndexes: [{ IndexName: 'local', KeySchema: schema('pk', 'tag'), Projection }],
  });
}

/** Writes in one of three ways. A single write or a transaction expects the present item. */
async function write({ past, send }: Rig, change: Change, way: string) {
  const { table: TableName, sk, tag } = change;
  const verb = tag === undefined ? 'Delete' : 'Put';
  const target =
    tag === undefined ? { Key: keyOf(sk) } : { Item: { ...keyOf(sk), tag: { S: tag } } };
  const exists = past.items(TableName, { ConsistentRead: true }).some((it) => it.startsWith(sk));
  const ConditionExpression = exists ? 'attribute_exists(pk)' : 'attribute_not_exists(pk)';
  const input = { TableName, ...target, ConditionExpression };
  if (way === 'single') await send(`${verb}Item`, input);
  if (way === 'transaction')
    await send('TransactWriteItems', { TransactItems: [{ [verb]: input }] });
  if (way === 'batch') {
    await send('BatchWriteItem', {
      RequestItems: { [TableName]: [{ [`${verb}Request`]: target }] },
    });
  }
  past.note(change);
}

/** Reads a table in every way, and a second table in the same batch with the other consistency. */
async function read({ past, send }: Rig, TableName: string, ConsistentRead: boolean | undefined) {
  const asked = { TableName, ConsistentRead };
  const compare = (what: string, items: unknown, expected = past.items(TableName, asked)) =>
    expect(textsOf(items), `${what} of ${TableName}`).toEqual(expected);
  const where = (name: string, S: string) => ({
    KeyConditionExpression: `${name} = :value`,
    ExpressionAttributeValues: { ':value': { S } },
  });
  const Keys = SORT_KEYS.map(keyOf);

  const gets = await Promise.all(Keys.map((Key) => send('GetItem', { ...asked, Key })));
  compare(
    'gets',
    gets.map(({ Item }) => Item),
  );
  for (const IndexName of [undefined, 'local']) {
    compare('a query', (await send('Query', { ...asked, IndexName, ...where('pk', 'p') })).Items);
    compare('a scan', (await send('Scan', { ...asked, IndexName })).Items);
  }

  const global = { TableName, IndexName: 'global' };
  const outdated = past.items(TableName, {});
  compare('a global scan', (await send('Scan', global)).Items, outdated);
  const tagged = outdated.filter((item) => item.endsWith('x'));
  compare(
    'a global query',
    (await send('Query', { ...global, ...where('tag', 'x') })).Items,
    tagged,
  );

  const other = TABLES.find((table) => table !== TableName) as string;
  const opposite = { ConsistentRead: !ConsistentRead };
  const RequestItems = { [TableName]: { Keys, ConsistentRead }, [other]: { Keys, ...opposite } };
  const batch = (await send('BatchGetItem', { RequestItems })).Responses as Message;
  compare('a batch', batch[TableName]);
  compare('a batch beside that', batch[other], past.items(other, opposite));

  const TransactItems = Keys.map((Key) => ({ Get: { TableName, Key } }));
  const responses = (await send('TransactGetItems', { TransactItems })).Responses as Message[];
  const present = past.items(TableName, { ConsistentRead: true });
  compare(
    'a transaction',
    responses.map(({ Item }) => Item),
    present,
  );
}

function step<Input>(
  name: string,
  inputs: fc.Arbitrary<Input>,
  run: (rig: Rig, input: Input) => unknown,
) {
  return inputs.map((input) => ({
    run: (rig: Rig) => run(rig, input),
    [fc.toStringMethod]: () => `${name} ${fc.stringify(input)}`,
  }));
}

const tables = fc.constantFrom(...TABLES);
const changes = fc.record({
  table: tables,
  sk: fc.constantFrom(...SORT_KEYS),
  tag: fc.constantFrom('x', 'y', undefined),
});
const ways = fc.constantFrom('single', 'batch', 'transaction');
const reads = fc.tuple(tables, fc.constantFrom(undefined, false, true));
const pauses = fc.constantFrom(1, LAG_MS / 2, LAG_MS - 1, LAG_MS);
const nothing = fc.constant(undefined);

const steps = fc.oneof(
  { weight: 8, arbitrary: step('write', fc.tuple(changes, ways), (rig, it) => write(rig, ...it)) },
  { weight: 3, arbitrary: step('read', reads, (rig, it) => read(rig, ...it)) },
  {
    weight: 4,
    arbitrary: step('pause', pauses, ({ past, clock }, ms) => {
      past.nowMs += ms;
      return clock.advance(ms);
    }),
  },
  step('catch up', nothing, ({ past, engine }) => {
    for (const each of past.log) each.visibleAtMs = 0;
    engine.catchUp();
  }),
  step('clear', nothing, ({ past, engine }) => {
    past.log = [];
    return engine.clear();
  }),
  step('recreate', tables, async (rig, TableName) => {
    rig.past.log = rig.past.log.filter(({ table }) => table !== TableName);
    await rig.send('DeleteTable', { TableName });
    await create(rig, TableName);
  }),
);

function readsFollowThePast(library: Library) {
  return fc.property(fc.array(steps, { maxLength: 30, size: 'max' }), async (all) => {
    const clock = new VirtualClock();
    const engine = await library.LocalEngine.open(undefined, clock);
    const send = (operation: string, input: Message) =>
      engine.respond(operation, JSON.parse(JSON.stringify(input)));
    const rig = { past: new Past(), clock, engine, send };
    try {
      await engine.lagReads({ lagMs: LAG_MS, exceptTable: CURRENT });
      for (const table of TABLES) await create(rig, table);
      for (const { run } of all) await run(rig);
      for (const table of TABLES) await read(rig, table, undefined);
    } finally {
      await engine.close();
    }
  });
}

test('with a read lag, gets, batches, queries, and scans see what a model of the past has', async () => {
  await fc.assert(readsFollowThePast(await loadLibrary()), { seed: propertySeed(), numRuns: 20 });
});

test.each([
  ['lag-of-holdfasts-table', /of items\.own/],
  ['lag-of-consistent-reads', /of items/],
  ['lag-outlasts-deletion', /of items/],
  ['lag-spares-batches', /a batch/],
] as const)('the model of the past finds the bug %s', async (bug, violation) => {
  const property = readsFollowThePast(await loadLibrary(bug));
  const { errorInstance } = await checkProperty(property, { seed: 1, endOnFailure: true });
  expectFound(bug, errorInstance, violation);
});
