import type { Runtime } from '../../lib/runtime/runtime.ts';
import { scanPage } from '../../lib/table/dynamo/scan.ts';
import type { QueryResult } from '../../lib/table/engine.ts';
import { paginate } from '../../lib/table/pages.ts';
import { InvalidArgumentError } from '../../lib/util/errors.ts';

interface ScanOptions {
  /** Start of the partition keys. @default all rows */
  readonly prefix?: string;
  /** Attributes to return. @default all */
  readonly projection?: string;
  /** Longest time without a usable response. @default 5000 */
  readonly outageMaxMs?: number;
}

type Page = Extract<QueryResult, { readonly items: unknown }>;

/** Reads the whole table consistently, in pages of up to one megabyte. */
export async function* scanTable(
  runtime: Runtime,
  { prefix, projection, ...policy }: ScanOptions = {},
): AsyncGenerator<Page> {
  const { connection } = runtime;
  const { table } = runtime.client;
  if (connection === undefined) throw new InvalidArgumentError('table', 'a DynamoDB table', table);
  const filter =
    prefix === undefined
      ? undefined
      : { condition: 'begins_with(pk, :prefix)', values: { ':prefix': { S: prefix } } };
  const retrying = runtime.retrying(`table '${table}'`, policy);
  yield* paginate((after) =>
    retrying.send(() =>
      scanPage(connection, {
        table,
        consistent: true,
        filter,
        after,
        ...(projection && { projection }),
      }),
    ),
  );
}
