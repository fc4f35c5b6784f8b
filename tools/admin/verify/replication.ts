import type { DynamoConnection } from '../../../lib/core/table/dynamo/connection.ts';
import { logCall } from '../../../lib/core/table/dynamo/request-log.ts';
import { systemClock } from '../../../lib/core/util/clock.ts';
import { broken, type Finding, holds, skipped } from './finding.ts';
import { REQUEST_MS_MAX } from './request-timeout.ts';

/** Copies of a table in other regions, and their consistency. */
export type Replication =
  | { readonly kind: 'none' }
  | { readonly kind: 'strong' | 'eventual'; readonly regions: readonly string[] }
  /** The policy for programs does not allow `DescribeTable`. */
  | { readonly kind: 'unknown'; readonly reason: string };

/** Asks `DescribeTable`. Never throws. */
export async function describeReplication(
  connection: DynamoConnection,
  table: string,
): Promise<Replication> {
  // The table's client has no timeout, because the library times its own requests.
  const timeout = new AbortController();
  const timer = systemClock.startTimer(REQUEST_MS_MAX, () => timeout.abort());
  try {
    const { DescribeTableCommand } = await import('@aws-sdk/client-dynamodb');
    const client = await connection.client();
    const command = new DescribeTableCommand({ TableName: table });
    const describing = client.send(command, { abortSignal: timeout.signal });
    const { Table = {} } = await logCall('DescribeTable', table, describing);
    // The construct's table is a global table even in one region, and may list itself.
    const ownRegion = await client.config.region();
    const regions = (Table.Replicas ?? [])
      .map(({ RegionName = '' }) => RegionName)
      .filter((region) => region !== ownRegion);
    if (Table.MultiRegionConsistency === 'STRONG') return { kind: 'strong', regions };
    return regions.length === 0 ? { kind: 'none' } : { kind: 'eventual', regions };
  } catch (error) {
    return { kind: 'unknown', reason: (error as Error).name };
  } finally {
    timer.cancel();
  }
}

/** Checks that a conditional write is decided once for all regions. */
export function checkReplication(replication: Replication): Finding {
  switch (replication.kind) {
    case 'none':
      return holds('the table is in one region');
    case 'strong':
      return holds(`strongly consistent with ${replication.regions.join(', ')}: no transactions`);
    case 'eventual':
      return broken(
        `eventually consistent with ${replication.regions.join(', ')}, so two regions can grant ` +
          'the same lock: remove the replicas, or use a strongly consistent table',
      );
    case 'unknown':
      return skipped(`unknown, because DescribeTable failed: ${replication.reason}`);
  }
}
