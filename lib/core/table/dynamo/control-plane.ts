/** Requests about a table itself. They go through the SDK's client, with its retries. */
import type * as Sdk from '@aws-sdk/client-dynamodb';
import type { DynamoDBClient, TableDescription } from '@aws-sdk/client-dynamodb';
import { HoldfastError } from '../../util/errors.ts';
import { errorOf } from '../failure.ts';
import { failureOfRead } from './errors.ts';
import { logCall } from './request-log.ts';

/** A client, and the SDK package with its commands. */
export interface Service {
  readonly client: DynamoDBClient;
  readonly sdk: typeof Sdk;
}

interface Operations {
  CreateTable: { input: Sdk.CreateTableInput; output: unknown };
  DescribeTable: { input: Sdk.DescribeTableInput; output: Sdk.DescribeTableOutput };
  DescribeTimeToLive: { input: Sdk.DescribeTimeToLiveInput; output: Sdk.DescribeTimeToLiveOutput };
  Scan: { input: Sdk.ScanInput; output: Sdk.ScanOutput };
  UpdateTable: { input: Sdk.UpdateTableInput; output: unknown };
  UpdateTimeToLive: { input: Sdk.UpdateTimeToLiveInput; output: unknown };
}

/** Sends a request with the SDK's retries, and logs it. */
export function send<Name extends keyof Operations>(
  { client, sdk }: Service,
  operation: Name,
  input: Operations[Name]['input'] & { readonly TableName: string },
): Promise<Operations[Name]['output']> {
  // All commands are sent in the same way.
  const Command = sdk[`${operation}Command`] as typeof Sdk.DescribeTableCommand;
  return logCall(operation, input.TableName, client.send(new Command(input)));
}

/** Converts an error of the SDK to one of this library. */
export function explained(error: unknown, operation: string, tableName: string): HoldfastError {
  if (error instanceof HoldfastError) return error;
  const failure = failureOfRead({ error, table: tableName, sent: true });
  if (failure.reason !== 'invalid-request') return errorOf(operation, failure);
  // Here, an invalid request means that DynamoDB does not accept the table's name.
  return invalidTable(`table: ${failure.message}`, { cause: error });
}

export function invalidTable(message: string, options?: ErrorOptions): HoldfastError {
  return Object.assign(new HoldfastError('invalid-argument', message, options), {
    argument: 'table',
  });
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

export async function unlessUnsupportedOrDone<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (UNSUPPORTED_OR_DONE.includes(nameOf(error))) return undefined;
    throw error;
  }
}

/** True for the table of an emulator, whatever Region its clients name. */
export function isLocalArn(arn: string | undefined): boolean {
  return arn?.includes(':000000000000:') === true;
}

export function nameOf(error: unknown): string {
  return error instanceof Error ? error.name : '';
}

export function keyOf({ AttributeDefinitions = [], KeySchema = [] }: TableDescription): string {
  const types = new Map(
    AttributeDefinitions.map(({ AttributeName, AttributeType }) => [AttributeName, AttributeType]),
  );
  return KeySchema.map(
    ({ AttributeName: name, KeyType }) => `${name} (${types.get(name)}, ${KeyType})`,
  ).join(', ');
}
