import type { Holdfast } from '../../lib/api/holdfast.ts';
import { runtimeOf } from '../../lib/core/runtime/runtime.ts';
import { Attempt } from '../../lib/core/table/dynamo/attempt.ts';
import type { DynamoConnection } from '../../lib/core/table/dynamo/connection.ts';
import { routeOf } from '../../lib/core/table/dynamo/direct.ts';
import { failureOfRead } from '../../lib/core/table/dynamo/errors.ts';
import { logCall } from '../../lib/core/table/dynamo/request-log.ts';
import { resolveTableName } from '../../lib/core/table/table-name.ts';
import { HoldfastError, InvalidArgumentError } from '../../lib/core/util/errors.ts';
import { checkWhole } from '../../lib/core/util/option-checks.ts';
import { misuse } from './misuse.ts';

/** Capacity that a table consumed within a minute, including other namespaces. */
export interface Usage {
  /** Beginning of the minute, in epoch milliseconds. */
  readonly at: number;
  readonly readUnits: number;
  readonly writeUnits: number;
}

/** Part of the response to `GetMetricData`. Times are epoch seconds. */
interface Metrics {
  readonly MetricDataResults?: readonly {
    readonly Id: string;
    readonly StatusCode?: string;
    readonly Timestamps?: readonly number[];
    readonly Values?: readonly number[];
  }[];
  readonly NextToken?: string | undefined;
}

const MINUTE_MS = 60_000;
/** CloudWatch keeps data per minute for 15 days. */
const MINUTES_MAX = 15 * 24 * 60;

/**
 * The service, in AWS's own addresses: `dynamodb.eu-west-1.amazonaws.com`, or with an account as
 * `123456789012.ddb.eu-west-1.amazonaws.com`. An emulator may be called `dynamodb`, without region.
 */
const DYNAMODB = /^(dynamodb|\d+\.ddb)(?=(-fips)?\.[a-z]+-)/;

/**
 * Returns the capacity that the table consumed in each of the last minutes, oldest first. The last
 * few values can still grow, because CloudWatch gets its data with a delay. Costs a request to
 * CloudWatch, at 2 cents per thousand, and needs the permission `cloudwatch:GetMetricData`.
 *
 * @throws `access-denied`, `table-missing`, `store-unavailable`; InvalidArgumentError when the
 *   instance is not on DynamoDB; `invalid-argument` if the table is known to be in another account
 */
export async function usageOf(holdfast: Holdfast, minutes: number): Promise<readonly Usage[]> {
  checkWhole('minutes', minutes, 1, MINUTES_MAX);
  const runtime = runtimeOf(holdfast);
  const { connection } = runtime;
  const { clock, table } = runtime.client;
  if (connection === undefined) {
    throw new InvalidArgumentError('holdfast', 'an instance on a DynamoDB table', holdfast);
  }
  await checkAccount(connection, table);
  const nowMs = clock.wallMs();
  const startMs = (Math.floor(nowMs / MINUTE_MS) - minutes + 1) * MINUTE_MS;
  const units = { read: new Map<number, number>(), write: new Map<number, number>() };
  const retry = runtime.retrying(`usage of table '${table}'`);
  for (let NextToken: string | undefined; ;) {
    const input = {
      StartTime: startMs / 1_000,
      EndTime: Math.ceil(nowMs / 1_000),
      MetricDataQueries: [
        queryOf('read', 'ConsumedReadCapacityUnits', table),
        queryOf('write', 'ConsumedWriteCapacityUnits', table),
      ],
      NextToken,
    };
    const { metrics } = await retry.send(() =>
      logCall('GetMetricData', table, getMetricData(connection, table, input)).then(
        (response) => ({ metrics: response as Metrics }),
        (error) => ({ failure: failureOfRead({ error, table, sent: true }) }),
      ),
    );
    for (const { Id, StatusCode, Timestamps = [], Values = [] } of metrics.MetricDataResults ??
      []) {
      checkStatus(StatusCode, table);
      const known = units[Id as keyof typeof units];
      for (const [index, time] of Timestamps.entries()) {
        known.set(time * 1_000, Values[index] ?? 0);
      }
    }
    NextToken = metrics.NextToken;
    if (NextToken === undefined) break;
  }
  return Array.from({ length: minutes }, (_, minute) => {
    const at = startMs + minute * MINUTE_MS;
    return { at, readUnits: units.read.get(at) ?? 0, writeUnits: units.write.get(at) ?? 0 };
  });
}

/**
 * Asks CloudWatch for metrics, without a package more for this one request. AWS has it next to
 * DynamoDB, and emulators at the same address.
 *
 * @throws errors like the SDK's
 */
async function getMetricData(connection: DynamoConnection, table: string, input: object) {
  const sender = await connection.loadSdk();
  const attempt = new Attempt(undefined);
  // Only a request through the client shows where the client sends requests.
  const describe = { operation: 'describe', table, input: { TableName: table } } as const;
  await sender.sendThroughClient(describe, attempt);
  const route = routeOf(attempt);
  if (route === undefined) throw new Error('the client does not sign its requests');
  const request = route.request.clone();
  request.hostname = request.hostname.replace(DYNAMODB, 'monitoring');
  request.headers.host = request.headers.host?.replace(DYNAMODB, 'monitoring') ?? '';
  const { credentials, requestHandler } = sender.client.config;
  return sender.direct.call(
    'GraniteServiceVersion20100801.GetMetricData',
    input,
    { request, region: route.region, service: 'monitoring' },
    await credentials(),
    requestHandler,
    attempt,
  );
}

/** CloudWatch reports the failure of one metric in a successful response, without its figures. */
function checkStatus(status: string | undefined, table: string): void {
  if (status !== 'Forbidden' && status !== 'InternalError') return;
  const code = status === 'Forbidden' ? 'access-denied' : 'store-unavailable';
  throw new HoldfastError(
    code,
    `usage of table '${table}': CloudWatch has left out figures: ${status}`,
  );
}

/**
 * CloudWatch answers for the caller's account: with no data, or with that of another table of the
 * same name. Credentials from a role or from SSO tell their account.
 */
async function checkAccount(connection: DynamoConnection, table: string): Promise<void> {
  if (resolveTableName(table) === table) return;
  const owner = table.split(':')[4];
  const { config } = await connection.client();
  // The request reports missing credentials, with a next step.
  const { accountId = owner } = (await config.credentials().catch(() => undefined)) ?? {};
  if (accountId === owner) return;
  throw misuse(
    `CloudWatch has the usage of this table in account ${owner}, and your credentials are for ` +
      `${accountId}. Choose credentials of the table's account with --profile`,
  );
}

function queryOf(Id: string, MetricName: string, table: string) {
  // For an ARN, CloudWatch would return no data, and no error.
  const Dimensions = [{ Name: 'TableName', Value: resolveTableName(table) }];
  const Metric = { Namespace: 'AWS/DynamoDB', MetricName, Dimensions };
  return { Id, MetricStat: { Metric, Period: 60, Stat: 'Sum' } };
}
