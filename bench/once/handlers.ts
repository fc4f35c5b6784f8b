import { makeIdempotent } from '@aws-lambda-powertools/idempotency';
import { DynamoDBPersistenceLayer } from '@aws-lambda-powertools/idempotency/dynamodb';
import {
  ConditionalCheckFailedException,
  DynamoDBClient,
  PutItemCommand,
  UpdateItemCommand,
} from '@aws-sdk/client-dynamodb';
import { once } from '../../lib/api/once.ts';
import type { Attributes } from '../../lib/table/attribute.ts';
import type { WriteStatement } from '../../lib/table/engine.ts';
import type { World } from '../scale/world.ts';

/** Starts a Lambda environment whose handler runs `work` once for each key. */
export type StartHandler = (world: World, work: () => string) => (key: string) => Promise<string>;

const CONTEXT = { getRemainingTimeInMillis: () => 30_000 };

export const holdfastHandler: StartHandler = (world, work) => {
  const { holdfast } = world.process({ mode: 'lambda' });
  const handler = holdfast.handler((key: string) => once(holdfast, key, work));
  return (key) => handler(key, CONTEXT);
};

export const powertoolsHandler: StartHandler = (world, work) => {
  // It has no option for a clock.
  Date.now = () => Math.floor(world.clock.wallMs());
  const persistenceStore = new DynamoDBPersistenceLayer({
    tableName: 'memory',
    awsSdkV3Client: clientIn(world),
  });
  const handler = makeIdempotent(async (_key: string, _context: object) => work(), {
    persistenceStore,
  });
  return (key) => handler(key, CONTEXT);
};

/** Sends the peer's requests to the same model of DynamoDB as ours. */
function clientIn(world: World): DynamoDBClient {
  const engine = world.connect(world.clock.clientClock());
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
