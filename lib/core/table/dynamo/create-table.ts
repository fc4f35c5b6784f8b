import type * as Sdk from '@aws-sdk/client-dynamodb';
import type { DynamoDBClient, KeySchemaElement, TableDescription } from '@aws-sdk/client-dynamodb';
import { type Clock, sleep, systemClock } from '../../util/clock.ts';
import { HoldfastError } from '../../util/errors.ts';
import { errorOf } from '../failure.ts';
import { PARTITION_KEY, SORT_KEY, TTL_ATTRIBUTE } from '../schema.ts';
import { type ConnectionOptions, DynamoConnection } from './connection.ts';
import { failureOfRead, TABLE_KEY } from './errors.ts';
import { logCall } from './request-log.ts';

/** A client, and the SDK package with its commands. */
interface Service {
  readonly client: DynamoDBClient;
  readonly sdk: typeof Sdk;
}

interface Operations {
  CreateTable: { input: Sdk.CreateTableInput; output: unknown };
  DescribeTable: { input: Sdk.DescribeTableInput; output: Sdk.DescribeTableOutput };
  DescribeTimeToLive: { input: Sdk.DescribeTimeToLiveInput; output: Sdk.DescribeTimeToLiveOutput };
  UpdateTable: { input: Sdk.UpdateTableInput; output: unknown };
  UpdateTimeToLive: { input: Sdk.UpdateTimeToLiveInput; output: unknown };
}

/** Options for creating a table. */
interface CreateTableOptions {
  /** Replaces the machine's clock in tests. @default the machine's clock */
  readonly clock?: Clock | undefined;
  /** Longest wait for the table to become active. @default 60_000 */
  readonly timeoutMs?: number | undefined;
}

const DEFAULT_TIMEOUT_MS = 60_000;
const FIRST_POLL_MS = 20;
const LONGEST_POLL_MS = 1_000;

/**
 * Creates the table, or checks the existing one: on demand, with a stream of new and old images,
 * and with `ttl` as time to live. Returns once it is active. Safe to repeat.
 *
 * Emulators without streams or time to live get a table without them, because no guarantee depends
 * on either. Costs a few control plane requests, which the client may retry.
 *
 * @throws `invalid-argument` if the table exists with a different key or time-to-live attribute,
 *   `access-denied`, or `store-unavailable` if it is not active in time
 */
export async function createTable(
  given: ConnectionOptions['client'],
  tableName: string,
  options: CreateTableOptions = {},
): Promise<void> {
  const connection = new DynamoConnection({ client: given });
  const client = await connection.client();
  const service = { client, sdk: await import('@aws-sdk/client-dynamodb') };
  try {
    await createOrAccept(service, tableName);
    const table = await whenActive(service, tableName, options);
    requireOurKey(table, tableName);
    await enableStream(service, table, tableName);
    await whenActive(service, tableName, options);
    await enableTimeToLive(service, tableName);
  } catch (error) {
    throw explained(error, `create table '${tableName}'`, tableName);
  } finally {
    connection.close();
  }
}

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

/** Sends a request with the SDK's retries, and logs it. */
function send<Name extends keyof Operations>(
  { client, sdk }: Service,
  operation: Name,
  input: Operations[Name]['input'] & { readonly TableName: string },
): Promise<Operations[Name]['output']> {
  // All commands are sent in the same way.
  const Command = sdk[`${operation}Command`] as typeof Sdk.DescribeTableCommand;
  return logCall(operation, input.TableName, client.send(new Command(input)));
}

/** Converts an error of the SDK to one of this library. */
function explained(error: unknown, operation: string, tableName: string): HoldfastError {
  if (error instanceof HoldfastError) return error;
  const failure = failureOfRead({ error, table: tableName, sent: true });
  if (failure.reason !== 'invalid-request') return errorOf(operation, failure);
  // Here, an invalid request means that DynamoDB does not accept the table's name.
  return invalidTable(`table: ${failure.message}`, { cause: error });
}

function invalidTable(message: string, options?: ErrorOptions): HoldfastError {
  return Object.assign(new HoldfastError('invalid-argument', message, options), {
    argument: 'table',
  });
}

async function createOrAccept(service: Service, tableName: string): Promise<void> {
  try {
    await send(service, 'CreateTable', {
      TableName: tableName,
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: KEY_SCHEMA,
      AttributeDefinitions: [
        { AttributeName: PARTITION_KEY, AttributeType: 'S' },
        { AttributeName: SORT_KEY, AttributeType: 'S' },
      ],
      StreamSpecification: STREAM,
    });
  } catch (error) {
    if (nameOf(error) !== 'ResourceInUseException') throw error;
  }
}

const KEY_SCHEMA: KeySchemaElement[] = [
  { AttributeName: PARTITION_KEY, KeyType: 'HASH' },
  { AttributeName: SORT_KEY, KeyType: 'RANGE' },
];

const STREAM = { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' } as const;

async function whenActive(
  service: Service,
  tableName: string,
  options: CreateTableOptions,
): Promise<TableDescription> {
  const clock = options.clock ?? systemClock;
  const timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (let pollMs = FIRST_POLL_MS; ; pollMs = Math.min(pollMs * 2, LONGEST_POLL_MS)) {
    const table = await describe(service, tableName);
    if (table?.TableStatus === 'ACTIVE') return table;
    if (clock.monotonicMs() + pollMs > deadlineMs) {
      const status = table?.TableStatus ?? 'missing';
      const message = `table '${tableName}' is ${status} and not active after ${timeoutMs} ms`;
      throw new HoldfastError('store-unavailable', message);
    }
    await sleep(clock, pollMs);
  }
}

/** Returns `undefined` right after creation, when the description may lag behind. */
async function describe(
  service: Service,
  tableName: string,
): Promise<TableDescription | undefined> {
  try {
    const { Table: table } = await send(service, 'DescribeTable', { TableName: tableName });
    return table;
  } catch (error) {
    if (nameOf(error) === 'ResourceNotFoundException') return undefined;
    throw error;
  }
}

function keyOf({ AttributeDefinitions = [], KeySchema = [] }: TableDescription): string {
  const types = new Map(
    AttributeDefinitions.map(({ AttributeName, AttributeType }) => [AttributeName, AttributeType]),
  );
  return KeySchema.map(
    ({ AttributeName: name, KeyType }) => `${name} (${types.get(name)}, ${KeyType})`,
  ).join(', ');
}

function requireOurKey(table: TableDescription, tableName: string): void {
  const found = keyOf(table);
  if (found === TABLE_KEY) return;
  throw invalidTable(
    `table '${tableName}' exists with the key ${found}; expected ${TABLE_KEY}. ` +
      'Choose another name.',
  );
}

async function enableStream(
  service: Service,
  table: TableDescription,
  tableName: string,
): Promise<void> {
  if (table.StreamSpecification?.StreamEnabled === true) return;
  const enabling = send(service, 'UpdateTable', {
    TableName: tableName,
    StreamSpecification: STREAM,
  });
  await unlessUnsupportedOrDone(enabling);
}

async function enableTimeToLive(service: Service, tableName: string): Promise<void> {
  const describing = send(service, 'DescribeTimeToLive', { TableName: tableName });
  const described = await unlessUnsupportedOrDone(describing);
  const { TimeToLiveStatus: status, AttributeName: attribute } =
    described?.TimeToLiveDescription ?? {};
  if (status === 'ENABLED' || status === 'ENABLING') {
    if (attribute === TTL_ATTRIBUTE) return;
    throw invalidTable(
      `table '${tableName}' has its time to live on '${attribute}'; expected '${TTL_ATTRIBUTE}'`,
    );
  }
  const enabling = send(service, 'UpdateTimeToLive', {
    TableName: tableName,
    TimeToLiveSpecification: { Enabled: true, AttributeName: TTL_ATTRIBUTE },
  });
  await unlessUnsupportedOrDone(enabling);
}

/**
 * Errors of emulators for operations and settings they do not support, and of DynamoDB for a change
 * that another process has just made.
 */
const UNSUPPORTED_OR_DONE = [
  'UnknownOperationException',
  'ValidationException',
  'ResourceInUseException',
];

async function unlessUnsupportedOrDone<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (UNSUPPORTED_OR_DONE.includes(nameOf(error))) return undefined;
    throw error;
  }
}

function nameOf(error: unknown): string {
  return error instanceof Error ? error.name : '';
}
