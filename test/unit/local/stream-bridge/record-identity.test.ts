import { expect, test } from 'vitest';
import { LocalEngine } from '../../../../lib/local/engine/local-engine.ts';
import type { BridgeRecord } from '../../../../lib/local/index.ts';
import { VirtualClock } from '../../../../lib/testing/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { temporaryFolder } from '../../../support/system/temporary-folder.ts';

/** Creates, writes and deletes each table in turn, closes the engine, and returns the records. */
async function record(engine: LocalEngine, tables: readonly string[]): Promise<BridgeRecord[]> {
  const records: BridgeRecord[] = [];
  for (const TableName of tables) {
    await engine.respond('CreateTable', {
      TableName,
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      BillingMode: 'PAY_PER_REQUEST',
    });
    const stop = (await engine.changes(TableName)).listen((each) => records.push(each));
    await engine.respond('PutItem', { TableName, Item: { id: { S: 'a' } } });
    await engine.clear();
    await engine.respond('DeleteTable', { TableName });
    stop();
  }
  await engine.close();
  return records;
}

function isGrowing(records: readonly BridgeRecord[], count: number): boolean {
  const numbers = records.map(({ dynamodb }) => Number(dynamodb.SequenceNumber));
  expect(numbers).toHaveLength(count);
  return numbers.every((number, index) => number > (numbers[index - 1] ?? 0));
}

guarantee(
  'stream records of other tables, recreated tables and other local stacks have other ids',
  { without: 'local-event-ids-counted' },
  async (library) => {
    const records = [
      ...(await record(await library.LocalEngine.open(), ['orders', 'users', 'orders'])),
      ...(await record(await library.LocalEngine.open(), ['orders'])),
    ];
    expect(records).toHaveLength(4);
    return new Set(records.map(({ eventID }) => eventID)).size === 4;
  },
);

guarantee(
  'sequence numbers grow across restarts, even if the clock stands still or goes back',
  { without: 'local-sequence-not-stored' },
  async (library) => {
    const directory = temporaryFolder();
    const records: BridgeRecord[] = [];
    for (const startWallMs of [2e12, 2e12, 1e12]) {
      const engine = await library.LocalEngine.open(directory, new VirtualClock({ startWallMs }));
      records.push(...(await record(engine, ['orders', 'orders'])));
    }
    return isGrowing(records, 6);
  },
);

test('sequence numbers grow with the time if none is stored', async () => {
  const records: BridgeRecord[] = [];
  for (const startWallMs of [2e12, 2e12 + 1]) {
    const engine = await LocalEngine.open(undefined, new VirtualClock({ startWallMs }));
    records.push(...(await record(engine, ['orders'])));
  }
  expect(isGrowing(records, 2)).toBe(true);
});
