import type { DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';
import type { Shard as ApiShard, DynamoDBStreamsClient } from '@aws-sdk/client-dynamodb-streams';
import * as sdk from '@aws-sdk/client-dynamodb-streams';
import { HoldfastError } from '../../../lib/core/util/errors.ts';
import type {
  Position,
  Shard,
  ShardRead,
  StreamSource,
} from '../../../lib/local/stream-bridge/stream-source.ts';
import { bridgeRecordOf } from './record-shape.ts';

/** The stream of a table on DynamoDB, with its own client. */
export interface DynamoStream extends StreamSource {
  /** Closes the client. */
  close(): void;
}

/** Opens the stream of a table on an emulator with a Streams API. */
export async function openDynamoStream(
  clientConfig: DynamoDBClientConfig,
  tableName: string,
): Promise<DynamoStream> {
  const client = new sdk.DynamoDBStreamsClient(clientConfig);
  const { Streams = [] } = await client.send(new sdk.ListStreamsCommand({ TableName: tableName }));
  const arn = Streams.at(-1)?.StreamArn;
  if (arn === undefined) {
    client.destroy();
    throw new HoldfastError('table-missing', `found no stream of a table '${tableName}'`);
  }
  return {
    arn,
    shards: () => listShards(client, arn),
    open: (shardId, position) => openShard(client, arn, shardId, position),
    read: (iterator, limit) => readShard(client, arn, iterator, limit),
    close: () => client.destroy(),
  };
}

async function listShards(client: DynamoDBStreamsClient, arn: string): Promise<Shard[]> {
  const shards: ApiShard[] = [];
  let last: string | undefined;
  do {
    const { StreamDescription } = await client.send(
      new sdk.DescribeStreamCommand({ StreamArn: arn, ExclusiveStartShardId: last }),
    );
    shards.push(...(StreamDescription?.Shards ?? []));
    const next = StreamDescription?.LastEvaluatedShardId;
    // Some emulators ignore `ExclusiveStartShardId`. Without this check the loop would not end.
    last = next === last ? undefined : next;
  } while (last !== undefined);
  return shards.map(({ ShardId = '', ParentShardId }) => ({
    id: ShardId,
    parentId: ParentShardId,
  }));
}

const ITERATOR_TYPES = {
  'trim-horizon': 'TRIM_HORIZON',
  latest: 'LATEST',
  after: 'AFTER_SEQUENCE_NUMBER',
} as const;

async function openShard(
  client: DynamoDBStreamsClient,
  arn: string,
  shardId: string,
  position: Position,
): Promise<string | 'trimmed'> {
  try {
    const { ShardIterator = '' } = await client.send(
      new sdk.GetShardIteratorCommand({
        StreamArn: arn,
        ShardId: shardId,
        ShardIteratorType: ITERATOR_TYPES[position.kind],
        SequenceNumber: position.kind === 'after' ? position.sequenceNumber : undefined,
      }),
    );
    return ShardIterator;
  } catch (error) {
    if (error instanceof sdk.TrimmedDataAccessException) return 'trimmed';
    throw error;
  }
}

async function readShard(
  client: DynamoDBStreamsClient,
  arn: string,
  iterator: string,
  limit: number,
): Promise<ShardRead> {
  try {
    const { Records = [], NextShardIterator } = await client.send(
      new sdk.GetRecordsCommand({ ShardIterator: iterator, Limit: limit }),
    );
    const records = Records.map((record) => bridgeRecordOf(record, arn));
    return { kind: 'records', records, next: NextShardIterator };
  } catch (error) {
    if (error instanceof sdk.ExpiredIteratorException) return { kind: 'expired' };
    if (error instanceof sdk.TrimmedDataAccessException) return { kind: 'trimmed' };
    throw error;
  }
}
