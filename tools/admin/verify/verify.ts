import type { DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';
import { DEFAULT_NAMESPACE } from '../../../lib/core/runtime/options.ts';
import { DynamoConnection } from '../../../lib/core/table/dynamo/connection.ts';
import { DynamoEngine } from '../../../lib/core/table/dynamo/engine.ts';
import type { Engine } from '../../../lib/core/table/engine.ts';
import { systemClock as clock } from '../../../lib/core/util/clock.ts';
import { HoldfastError } from '../../../lib/core/util/errors.ts';
import { systemRandom as random } from '../../../lib/core/util/random.ts';
import { checkAgreement } from './agreement.ts';
import { checkBus } from './bus.ts';
import { checkDates } from './dates.ts';
import { resending, withTimeouts } from './faults.ts';
import { type Finding, failedWith, holds, INTERRUPTED, skipped } from './finding.ts';
import { Fixture, probeKey } from './fixture.ts';
import {
  checkExclusion,
  checkFences,
  checkLateCopies,
  checkThrottling,
  checkTransactions,
} from './guarantees.ts';
import { judgeError } from './judge-error.ts';
import { checkOneItem } from './one-item.ts';
import { checkPermissions } from './permissions.ts';
import { checkReplication, describeReplication } from './replication.ts';

/** Options of {@link verify}. */
export interface VerifyOptions {
  readonly table: string;
  /**
   * Namespace to write to. Other programs may be using it.
   *
   * @default 'default'
   */
  readonly namespace?: string | undefined;
  /** Region, endpoint and credentials. */
  readonly clientConfig?: DynamoDBClientConfig | undefined;
  /**
   * Name of the event bus on which the stack announces changes. Without it, that is not checked.
   */
  readonly bus?: string | undefined;
  /** Skips the remaining checks. What the run has created is still deleted. */
  readonly signal?: AbortSignal | undefined;
  /** Wraps the engine through which the checks reach the table. */
  readonly wrapEngine?: (engine: Engine) => Engine;
}

export interface Result {
  readonly title: string;
  readonly finding: Finding;
  readonly tookMs: number;
}

/** Requests and capacity units that a run has used. */
export interface Cost {
  readonly requests: number;
  readonly units: number;
}

/** The checks that need only the table, by their titles. */
export const TABLE_CHECKS: Readonly<Record<string, (fixture: Fixture) => Promise<Finding>>> = {
  Permissions: checkPermissions,
  Replicas: async ({ replication }) => checkReplication(replication),
  Requests: checkAgreement,
  Exclusion: checkExclusion,
  Fences: checkFences,
  'Late copies': checkLateCopies,
  Transactions: checkTransactions,
  'One-item transactions': checkOneItem,
  'Time of the table': checkDates,
  Throttling: checkThrottling,
};

/**
 * Checks that a table does what Holdfast relies on. Other programs may use the table meanwhile.
 * Takes a minute, or two with a bus, costs less than a cent, and deletes the rows that it has
 * written.
 *
 * @param onResult called after each check
 * @throws HoldfastError if the table does not exist or does not respond
 */
export async function verify(
  { table, namespace = DEFAULT_NAMESPACE, clientConfig, bus, signal, wrapEngine }: VerifyOptions,
  onResult: (result: Result) => void = () => {},
): Promise<Cost> {
  let [requests, units] = [0, 0];
  const connection = new DynamoConnection({
    client: clientConfig,
    onRequest: ({ capacityUnits = 0 }) => {
      requests += 1;
      units += capacityUnits;
    },
  });
  const timed = withTimeouts(new DynamoEngine({ connection }), clock);
  const engine = wrapEngine?.(timed) ?? timed;
  const key = probeKey(namespace);
  const seen = await resending(clock, () => engine.get({ table, key, consistent: true }));
  if (seen.kind === 'failed' && seen.failure.reason !== 'access-denied') {
    connection.close();
    throw new HoldfastError('store-unavailable', seen.failure.message);
  }
  const replication = await describeReplication(connection, table);
  const fixture = new Fixture({ table, namespace, clock, random, engine, replication });
  const checks: typeof TABLE_CHECKS = {
    ...TABLE_CHECKS,
    Announcements: async () => {
      if (bus === undefined) return skipped('give the name of the event bus to check them');
      return checkBus(fixture, bus, clientConfig, signal);
    },
  };
  for (const [title, check] of Object.entries(checks)) {
    onResult(
      await runCheck(title, async () => (signal?.aborted ? INTERRUPTED : fixture.run(check))),
    );
  }
  onResult(await runCheck('Cleaning up', () => checkCleanup(fixture)));
  connection.close();
  return { requests, units };
}

/** Runs a check and times it. A check that throws has failed. */
export async function runCheck(title: string, check: () => Promise<Finding>): Promise<Result> {
  const beganMs = clock.monotonicMs();
  const finding = await check().catch(judgeError);
  return { title, finding, tookMs: clock.monotonicMs() - beganMs };
}

/** Deletes the rows of all checks. */
export async function checkCleanup(fixture: Fixture): Promise<Finding> {
  const left = await fixture.clean();
  if (left.length === 0) return holds('all rows were deleted');
  return failedWith(left, `${left.length} rows are left`);
}
