import type { DynamoConnection } from './connection.ts';
import { explained, keyOf, send, unlessUnsupportedOrDone } from './control-plane.ts';

/** Settings and size of a table. */
export interface TableFacts {
  readonly arn: string;
  readonly status: string;
  /** `pk (S, HASH), sk (S, RANGE)` if the library can use the table. */
  readonly key: string;
  readonly billing: string;
  /** Updated by DynamoDB every six hours, like `bytes`. */
  readonly items: number;
  readonly bytes: number;
  /** Images in the records of the stream, or `undefined` without a stream. */
  readonly stream: string | undefined;
  /** Attribute by which DynamoDB deletes old rows, if it does. */
  readonly timeToLive: string | undefined;
}

/**
 * Describes a table. The policy for operators allows this, the one for applications does not.
 *
 * @throws `table-missing`, `access-denied`, `store-unavailable`
 */
export async function describeTable(
  connection: DynamoConnection,
  tableName: string,
): Promise<TableFacts> {
  try {
    const client = await connection.client();
    const service = { client, sdk: await import('@aws-sdk/client-dynamodb') };
    const named = { TableName: tableName };
    const { Table: table = {} } = await send(service, 'DescribeTable', named);
    const ttl = await unlessUnsupportedOrDone(send(service, 'DescribeTimeToLive', named));
    const { TimeToLiveStatus, AttributeName } = ttl?.TimeToLiveDescription ?? {};
    return {
      arn: table.TableArn ?? '',
      status: table.TableStatus ?? '',
      key: keyOf(table),
      billing: table.BillingModeSummary?.BillingMode ?? 'PROVISIONED',
      items: table.ItemCount ?? 0,
      bytes: table.TableSizeBytes ?? 0,
      stream: table.StreamSpecification?.StreamViewType,
      timeToLive: /^ENABL/.test(TimeToLiveStatus ?? '') ? AttributeName : undefined,
    };
  } catch (error) {
    throw explained(error, `describe table '${tableName}'`, tableName);
  }
}
