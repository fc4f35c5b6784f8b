import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { type LocalTableDefinition, startLocalStack } from '../../lib/local/index.ts';
import { atMost, exactly, type Figure, type Section, timed } from '../common/report.ts';
import { median, range } from '../common/statistics.ts';

/** The long lag keeps every write waiting. The short one copies writes while others arrive. */
const LAGS_MS = [60_000, 100];
const ROUNDS = 3;
const QUICK_SHARE = 0.02;

const TableName = 'items';
const items: LocalTableDefinition = {
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  AttributeDefinitions: [
    { AttributeName: 'id', AttributeType: 'S' },
    { AttributeName: 'kind', AttributeType: 'S' },
  ],
  GlobalSecondaryIndexes: [
    {
      IndexName: 'byKind',
      KeySchema: [{ AttributeName: 'kind', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'ALL' },
    },
  ],
};

interface Run {
  readonly tookMs: number;
  readonly showsLastWrite: boolean;
}

/** Measures `fullCount` puts. The time ends when a default read sees them, so it covers the copy. */
export function writes(fullCount: number): Section {
  return {
    name: `${fullCount}`,
    async run(scale) {
      const count = scale === 'full' ? fullCount : fullCount * QUICK_SHARE;
      await timeWrites(Math.min(count, 1_000), 60_000);
      const rounds: Map<number, Run>[] = [];
      while (rounds.length < (scale === 'full' ? ROUNDS : 1)) {
        const lagsMs = rounds.length % 2 === 0 ? [0, ...LAGS_MS] : [...LAGS_MS, 0];
        const round = new Map<number, Run>();
        for (const lagMs of lagsMs) round.set(lagMs, await timeWrites(count, lagMs));
        rounds.push(round);
      }
      return {
        title: `${count} writes to the local stack`,
        method:
          'Puts of 1 KB with a global index, one at a time through the SDK, then settled() and a ' +
          `default read. Medians of ${rounds.length} rounds, each of which has every setting.`,
        figures: summarize(rounds),
      };
    },
  };
}

function summarize(rounds: readonly ReadonlyMap<number, Run>[]): Figure[] {
  const timesOf = (lagMs: number) => rounds.map((round) => round.get(lagMs)?.tookMs ?? Number.NaN);
  const plain = timesOf(0);
  const ratios = LAGS_MS.map((lagMs): Figure => {
    const all = timesOf(lagMs).map((tookMs, round) => tookMs / (plain[round] ?? Number.NaN));
    const value = median(all);
    const target = timed(atMost(value, 2));
    return { name: `readLagMs: ${lagMs}`, value, unit: 'times', spread: range(all, 2), target };
  });
  const missed = rounds.flatMap((round) => [...round.values()]).filter((it) => !it.showsLastWrite);
  return [
    { name: 'without the option', value: median(plain), unit: 'ms', spread: range(plain, 0) },
    ...ratios,
    { name: 'reads that miss', value: missed.length, unit: '', target: exactly(missed.length, 0) },
  ];
}

async function timeWrites(count: number, readLagMs: number): Promise<Run> {
  await using stack = await startLocalStack({ tables: { items }, readLagMs });
  const dynamo = new DynamoDB(stack.clientConfig);
  const text = { S: 'x'.repeat(1_000) };
  const startMs = performance.now();
  for (let number = 1; number <= count; number += 1) {
    const Item = { id: { S: `${number}` }, kind: { S: `${number % 10}` }, text };
    await dynamo.putItem({ TableName, Item });
  }
  await stack.settled();
  const { Item } = await dynamo.getItem({ TableName, Key: { id: { S: `${count}` } } });
  const tookMs = performance.now() - startMs;
  dynamo.destroy();
  return { tookMs, showsLastWrite: Item !== undefined };
}
