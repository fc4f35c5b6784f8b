import type { Runtime } from '../../lib/hold/runtime.ts';
import type { Attributes } from '../../lib/table/attribute.ts';
import { scanPage } from '../../lib/table/dynamo/scan.ts';
import type { QueryResult } from '../../lib/table/engine.ts';
import { RetryLoop } from '../../lib/table/retry-loop.ts';
import { InvalidArgumentError } from '../../lib/util/errors.ts';

interface ScanOptions {
  /** Start of the partition keys. @default all rows */
  readonly prefix?: string;
  /** Longest time without a usable response. @default 5000 */
  readonly outageMaxMs?: number;
}

type Page = Extract<QueryResult, { readonly items: unknown }>;

/** Reads the whole table, in pages of up to one megabyte. */
export async function* scanTable(
  { connection, table, holds, closing }: Runtime,
  { prefix, outageMaxMs }: ScanOptions = {},
): AsyncGenerator<Page> {
  if (connection === undefined) throw new InvalidArgumentError('table', 'a DynamoDB table', table);
  const retry = new RetryLoop(holds.client, `table '${table}'`, outageMaxMs, closing);
  let after: Attributes | undefined;
  do {
    const page = await retry.send(() => scanPage(connection, { table, prefix, after }));
    yield page;
    after = page.next;
  } while (after !== undefined);
}
