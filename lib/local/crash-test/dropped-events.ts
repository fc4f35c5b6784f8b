import type { Delivery } from './delivery.ts';
import { nameOf, type Plan } from './plans.ts';
import { isAsynchronous } from './senders.ts';

/** When Lambda retries an asynchronous event. It then drops the event. */
const LAMBDA_RETRY_DELAYS_MS = [60_000, 120_000];

type Deliveries = readonly Pick<Delivery, 'index' | 'state' | 'successes' | 'json'>[];

/** Plays a run that has passed once more. Neither function fails the test. */
export interface Replay {
  /** Leaves out `check`. Returns nothing if the run breaks off. */
  withDelays(retryDelaysMs: readonly number[]): Promise<Deliveries | undefined>;
  /** Leaves the tables and the stand-ins as the run that has passed did. */
  asBefore(): Promise<void>;
}

/**
 * Describes an event that has succeeded under the default delays, but that Lambda would have dropped.
 *
 * Counting retries isn't enough. The default's second retry comes after 6 minutes, and Lambda's after
 * 3, so only a repetition with Lambda's delays tells whether an event would have been in time.
 */
export async function findDroppedEvent(
  { plan, deliveries }: { readonly plan: Plan; readonly deliveries: Deliveries },
  replay: Replay,
): Promise<string | undefined> {
  const late = deliveries.filter(
    ({ state, successes, json }) =>
      state === 'done' && successes.length > 2 && isAsynchronous(JSON.parse(json)),
  );
  if (late.length === 0) return undefined;
  const repeated = await replay.withDelays(LAMBDA_RETRY_DELAYS_MS);
  // Events that compete may only have swapped their results.
  if (repeated && countFailed(repeated) <= countFailed(deliveries)) return undefined;
  await replay.asBefore();
  const dropped = late.find(({ index }) => repeated?.[index]?.state === 'failed');
  if (dropped === undefined) return undefined;
  const where = plan.fault ? `in the run '${nameOf(plan)}'` : 'without a fault';
  return (
    `${where}, events[${dropped.index}] succeeds only in a retry that Lambda never makes for SNS, ` +
    'S3, or EventBridge, so the event would be lost. Pass `retryDelaysMs: [60_000, 120_000]` to ' +
    'test what Lambda does.'
  );
}

function countFailed(deliveries: Deliveries): number {
  return deliveries.filter(({ state }) => state === 'failed').length;
}
