import { Readable } from 'node:stream';
import type { DescribeTableOutput, ScanInput, ScanOutput } from '@aws-sdk/client-dynamodb';
import type { Attributes } from '../attribute.ts';
import type { QueryResult } from '../engine.ts';
import type { DynamoConnection } from './connection.ts';
import { placeholders, rawOf } from './items.ts';
import { pageOf } from './query.ts';

/** Selects rows across the partitions of a table. */
export interface Scan {
  readonly table: string;
  readonly consistent: boolean;
  /** @default all rows */
  readonly filter?:
    | {
        readonly condition: string;
        readonly names?: Readonly<Record<string, string>> | undefined;
        readonly values?: Attributes | undefined;
      }
    | undefined;
  /** The attributes to return, which can use the filter's names. @default all */
  readonly projection?: string;
  /** Number of rows to read. @default as many as fit into 1 MB */
  readonly limit?: number;
  /** The part of the table to read, counted from 0. @default all */
  readonly segment?: { readonly index: number; readonly count: number } | undefined;
  /** `next` of the previous page. */
  readonly after?: Attributes | undefined;
}

/**
 * Reads one page of a table. The policy for operators allows this, the one for applications does
 * not. Rows that do not match cost read units too. Only `signal` limits the wait: see
 * `PatientSender`.
 *
 * @param onProgress called whenever a part of the page arrives
 */
export async function scanPage(
  connection: DynamoConnection,
  { table, consistent, filter, projection, limit, segment, after }: Scan,
  signal: AbortSignal,
  onProgress: () => void = () => {},
): Promise<QueryResult & { readonly units: number }> {
  const input: ScanInput = {
    TableName: table,
    FilterExpression: filter?.condition,
    ProjectionExpression: projection,
    ...placeholders(filter ?? {}),
    ConsistentRead: consistent,
    Limit: limit,
    Segment: segment?.index,
    TotalSegments: segment?.count,
    ExclusiveStartKey: after && rawOf(after),
    ReturnConsumedCapacity: 'TOTAL',
  };
  const request = { operation: 'scan', table, input } as const;
  const exchange = await connection.exchange<ScanOutput>(request, signal, ({ body }) => {
    // Listen only once the parser reads the body. An earlier listener would start the stream, and
    // the parser would miss the first bytes.
    if (body instanceof Readable) body.once('resume', () => body.on('data', onProgress));
  });
  const units = exchange.kind === 'answered' ? exchange.output.ConsumedCapacity?.CapacityUnits : 0;
  return { ...pageOf(exchange, table), units: units ?? 0 };
}

/** Reads the size of a table, which DynamoDB updates about every six hours. Never rejects. */
export async function readTableBytes(
  connection: DynamoConnection,
  table: string,
  signal: AbortSignal,
): Promise<number | undefined> {
  const request = { operation: 'describe', table, input: { TableName: table } } as const;
  const exchange = await connection.exchange<DescribeTableOutput>(request, signal);
  return exchange.kind === 'answered' ? exchange.output.Table?.TableSizeBytes : undefined;
}
