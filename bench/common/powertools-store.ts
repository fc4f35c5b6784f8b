import { DynamoDBPersistenceLayer } from '@aws-lambda-powertools/idempotency/dynamodb';
import {
  ConditionalCheckFailedException,
  DeleteItemCommand,
  DynamoDBClient,
  PutItemCommand,
  UpdateItemCommand,
} from '@aws-sdk/client-dynamodb';
import type { Attributes } from '../../lib/core/table/attribute.ts';
import type { Engine, WriteStatement } from '../../lib/core/table/engine.ts';
import type { World } from '../fleet-size/world.ts';

/** Creates the store of Powertools' idempotency, on the table and the clock of a world. */
export function createPowertoolsStore(
  world: World,
  engine = world.connect(world.clock.clientClock()),
): DynamoDBPersistenceLayer {
  // It has no option for a clock.
  Date.now = () => Math.floor(world.clock.wallMs());
  return new DynamoDBPersistenceLayer({ tableName: 'memory', awsSdkV3Client: clientOn(engine) });
}

/** Sends the peer's requests to the same model of DynamoDB as ours. */
function clientOn(engine: Engine): DynamoDBClient {
  const send = async (command: object) => {
    const result = await engine.write(buildStatement(command));
    if (result.kind === 'applied') return {};
    if (result.kind !== 'refused') throw new Error(result.failure.message);
    const refusal = new ConditionalCheckFailedException({ message: 'refused', $metadata: {} });
    throw Object.assign(refusal, { Item: result.item });
  };
  const client = new DynamoDBClient({ region: 'local', endpoint: 'http://127.0.0.1' });
  return Object.assign(client, { send });
}

function buildStatement(command: object): WriteStatement {
  if (command instanceof PutItemCommand) {
    const { Item, ConditionExpression } = command.input;
    const item = { ...Item, ...buildKey(Item?.id?.S) } as Attributes;
    return { kind: 'put', item, condition: ConditionExpression, ...readParameters(command) };
  }
  if (command instanceof DeleteItemCommand) {
    return { kind: 'delete', table: 'memory', key: buildKey(command.input.Key?.id?.S) };
  }
  if (!(command instanceof UpdateItemCommand)) throw new Error('the peer sent another command');
  const { Key, UpdateExpression: update = '' } = command.input;
  return { kind: 'update', key: buildKey(Key?.id?.S), update, ...readParameters(command) };
}

function readParameters({ input }: PutItemCommand | UpdateItemCommand) {
  const values = input.ExpressionAttributeValues as Attributes;
  return { table: 'memory', names: input.ExpressionAttributeNames, values };
}

function buildKey(id = ''): Attributes {
  return { pk: { S: id }, sk: { S: 'peer' } };
}
