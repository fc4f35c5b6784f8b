import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import type { Attributes } from '../../../lib/core/table/attribute.ts';
import { type ItemChange, MemoryTables } from '../../../lib/testing/emulator/tables.ts';
import { guarantee } from '../../mutation/control.ts';

const table = 'files';
const tables = { files: ['id'] } as const;
const buffer = Buffer.from('hi');
const plain = new Uint8Array(buffer);

guarantee(
  'a virtual table returns a stored Buffer as a plain Uint8Array',
  { without: 'memory-table-keeps-a-buffer' },
  async ({ VirtualTable, transactions }) => {
    const virtual = new VirtualTable({ tables });
    const files = transactions(virtual.process('a').holdfast, { tables });
    const itemOf = (id: Uint8Array) => ({ id, parts: [{ id }], set: new Set([id]) });
    await virtual.clock.run(files.transact(async (tx) => tx.put(table, itemOf(buffer))));
    const read = await virtual.clock.run(files.read([[table, { id: buffer }]]));
    return isDeepStrictEqual(read, [itemOf(plain)]);
  },
);

test.each(['put', 'update'])('no result in memory has a Buffer that a %s has stored', (kind) => {
  const changes: ItemChange[] = [];
  const memory = new MemoryTables({ tables, onChange: (change) => changes.push(change) });
  const itemOf = (B: Uint8Array) =>
    ({ id: { B }, parts: { L: [{ M: { data: { B } } }] }, ids: { BS: [B] } }) satisfies Attributes;
  const given = itemOf(buffer);
  const key = { id: given.id };
  const values = { ':parts': given.parts, ':ids': given.ids };
  const update = { kind: 'update', table, key, update: 'SET parts = :parts ADD ids :ids' } as const;
  memory.write(kind === 'put' ? { kind, table, item: given } : { ...update, values });

  const item = itemOf(plain);
  const storedKey = { id: item.id };
  const dateMs = expect.any(Number);
  expect(memory.get({ table, key, consistent: true })).toStrictEqual({
    kind: 'found',
    item,
    dateMs,
  });
  expect(memory.itemsOf(table)).toStrictEqual([item]);
  const query = { table, where: 'id = :id', values: { ':id': key.id }, consistent: true };
  const page = { kind: 'page', items: [item], next: storedKey, dateMs };
  expect(memory.query({ ...query, limit: 1 })).toStrictEqual(page);
  const refused = memory.write({
    kind: 'delete',
    table,
    key,
    condition: 'attribute_not_exists(id)',
  });
  expect(refused).toStrictEqual({ kind: 'refused', item, dateMs });
  memory.write({ kind: 'delete', table, key });
  expect(changes).toStrictEqual([
    { table, key: storedKey, before: undefined, after: item },
    { table, key: storedKey, before: item, after: undefined },
  ]);
});

guarantee(
  'a read that lags behind finds an item by a Buffer, and by a Uint8Array',
  { without: 'history-tells-a-buffer-from-its-bytes' },
  ({ ItemHistory, MemoryEngine, VirtualClock }) => {
    const history = new ItemHistory(new VirtualClock(), tables);
    const engine = new MemoryEngine({ tables, onChange: history.record });
    engine.tables.write({ kind: 'put', table, item: { id: { B: buffer } } });
    const readOld = (B: Uint8Array) =>
      history.get({ table, key: { id: { B } }, consistent: false }, 1);
    return [buffer, plain].every((bytes) => readOld(bytes)?.kind === 'missing');
  },
);
