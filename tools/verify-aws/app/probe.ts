/** The function that runs checks inside Lambda, under the policy of `connect`. */
import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { Holdfast } from 'holdfast';
import type { ObservedRequest } from 'holdfast/testing';
import { DynamoConnection } from '../../../lib/core/table/dynamo/connection.ts';
import { DynamoEngine } from '../../../lib/core/table/dynamo/engine.ts';
import { type Batch, type MeasuredBatch, noticingThrottling, runBatch } from './batch.ts';
import { type ClaimStep, runClaimStep } from './claim-steps.ts';
import { client } from './client.ts';
import { timeCalls } from './latency.ts';
import { NAMESPACE } from './names.ts';
import { PROBES, type ProbePlace } from './probes.ts';
import { BUYERS, type CountedRush, REQUEST_TIMEOUT_MS, RUSHES, type RushName } from './rush.ts';

const { STOCK: stock = '', ORDERS: orders = '' } = process.env;

const holdfast = new Holdfast();
const nowMs = () => performance.now();
const environment = crypto.randomUUID();

/** Adds the probes that create their own clients from the function's environment. */
const ALL_PROBES = {
  ...PROBES,

  async 'Other primitives'({ id }: ProbePlace, context: object) {
    await client({ prefix: `${id}/` }, context);
    return 'semaphores, read-write locks, latches, slots, claims, ids, once, and rate limits are allowed';
  },

  /** IAM must check each item. Uses the SDK, because the library never mixes namespaces. */
  async 'Forbidden transaction'() {
    const dynamo = new DynamoDB({});
    const TableName = process.env.HOLDFAST_TABLE;
    const keyIn = (namespace: string, name: string) => ({
      pk: { S: `${namespace}#probe#${name}` },
      sk: { S: 'probe' },
    });
    const write = (...keys: readonly ReturnType<typeof keyIn>[]) =>
      dynamo.transactWriteItems({
        TransactItems: keys.map((Item) => ({ Put: { TableName, Item } })),
      });
    // First an allowed transaction, or a policy that denies all transactions would pass.
    await write(keyIn(NAMESPACE, 'a'), keyIn(NAMESPACE, 'b'));
    const Key = keyIn(NAMESPACE, 'c');
    await assert.rejects(write(Key, keyIn('other', 'c')), { name: 'AccessDeniedException' });
    const { Item } = await dynamo.getItem({ TableName, Key, ConsistentRead: true });
    assert.equal(Item, undefined, 'a part of the denied transaction was written');
    return 'a transaction with one row of another namespace is denied, and writes nothing';
  },
};

export type ProbeName = keyof typeof ALL_PROBES;

export interface ClockReading {
  /** Differs for each process, because the monotonic clocks of two can't be compared. */
  readonly environment: string;
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** Empty on AWS, where a batch must pass with the defaults. */
interface BatchOptions {
  readonly requestTimeoutMs?: number;
  readonly leaseMs?: number;
}

export type ProbeEvent =
  | { readonly probe: ProbeName }
  | { readonly rush: RushName }
  | { readonly latency: true }
  | { readonly batch: BatchOptions }
  | { readonly clocks: true }
  | ClaimStep;

export const handler = holdfast.handler(async (event: ProbeEvent, context: object) => {
  if ('claim' in event) return runClaimStep(holdfast, event);
  if ('clocks' in event) {
    return { environment, monotonicMs: nowMs(), wallMs: Date.now() } satisfies ClockReading;
  }
  const id = crypto.randomUUID();
  if ('batch' in event) return measureBatch(event.batch, id, context);
  if ('rush' in event) return runRush(event.rush, id);
  const place: ProbePlace = {
    holdfast,
    open: (options) => new Holdfast(options),
    stock,
    orders,
    id,
  };
  return 'latency' in event ? timeCalls(place, nowMs) : ALL_PROBES[event.probe](place, context);
});

/** Uses a new instance, so that the batch has to open its connections, as after a cold start. */
async function measureBatch(
  { requestTimeoutMs, leaseMs }: BatchOptions,
  id: string,
  context: object,
): Promise<MeasuredBatch> {
  const { HOLDFAST_TABLE: table, AWS_LAMBDA_FUNCTION_MEMORY_SIZE: memoryMb } = process.env;
  const connection = new DynamoConnection({});
  let throttledRequests = 0;
  const engine = noticingThrottling(new DynamoEngine({ connection }), () => {
    throttledRequests += 1;
  });
  const own = new Holdfast({ engine, table, namespace: NAMESPACE, requestTimeoutMs });
  try {
    const run = () => runBatch({ holdfast: own, id, nowMs, leaseMs });
    const batch = await own.handler<object, Promise<Batch>, object>(run)({}, context);
    const peakMemoryMb = process.resourceUsage().maxRSS / 1_024;
    return { ...batch, throttledRequests, memoryMb, peakMemoryMb };
  } finally {
    await own.close();
    connection.close();
  }
}

async function runRush(name: RushName, id: string): Promise<CountedRush> {
  const options = { requestTimeoutMs: REQUEST_TIMEOUT_MS[name] };
  const instances = Array.from({ length: BUYERS }, () => new Holdfast(options));
  let requests = 0;
  const count = (request: unknown) => {
    if ((request as ObservedRequest).operation === 'transact-write') requests += 1;
  };
  subscribe('holdfast:request', count);
  const [beganMs, usedBefore] = [nowMs(), process.cpuUsage()];
  try {
    const rush = await RUSHES[name]({ instances, table: stock, id, nowMs });
    const { user, system } = process.cpuUsage(usedBefore);
    return { ...rush, requests, processors: (user + system) / 1_000 / (nowMs() - beganMs) };
  } finally {
    unsubscribe('holdfast:request', count);
    await Promise.all(instances.map((each) => each.close()));
  }
}
