import type { Item, Message } from './dynalite.ts';
import type { TableIndex } from './schema.ts';

/** Capacity units that a request used, in a table or in one of its indexes. */
export interface Charge {
  readonly table: string;
  readonly index?: TableIndex | undefined;
  readonly units: number;
}

/** Returns a `ConsumedCapacity` for each table, in the detail that the input asks for. */
export function reportCapacity(charges: readonly Charge[], input: Message): readonly Message[] {
  const total = (some: readonly Charge[]) => ({
    CapacityUnits: some.reduce((sum, { units }) => sum + units, 0),
  });
  return [...Map.groupBy(charges, ({ table }) => table)].map(([TableName, own]) => {
    const report: Record<string, unknown> = { TableName, ...total(own) };
    if (input.ReturnConsumedCapacity !== 'INDEXES') return report;
    report.Table = total(own.filter(({ index }) => index === undefined));
    for (const { index } of own) {
      if (index === undefined) continue;
      const { kind, IndexName } = index;
      const units = total(own.filter((each) => each.index?.IndexName === IndexName));
      const field = `${kind}SecondaryIndexes`;
      report[field] = { ...(report[field] as Message), [IndexName]: units };
    }
    return report;
  });
}

/** The items with one partition key, in a table with local indexes. */
export interface Collection {
  readonly table: string;
  readonly key: Item;
}

/** Returns the `ItemCollectionMetrics` by table, if the input asks for them and there are any. */
export function reportCollections(
  drafts: readonly { readonly collection: Collection | undefined }[],
  input: Message,
): Readonly<Record<string, readonly Message[]>> | undefined {
  const collections = drafts.flatMap(({ collection }) => collection ?? []);
  if (input.ReturnItemCollectionMetrics !== 'SIZE' || collections.length === 0) return undefined;
  const tables = new Map<string, Message[]>();
  for (const { table, key } of collections) {
    // The estimate is in whole gigabytes, and a local table is smaller.
    const metrics = { ItemCollectionKey: key, SizeEstimateRangeGB: [0, 1] };
    tables.getOrInsert(table, []).push(metrics);
  }
  return Object.fromEntries(tables);
}
