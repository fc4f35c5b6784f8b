import { checkFunctionTimeout, LONGEST_TIMEOUT_MS } from '../../core/lambda/longest-timeout.ts';
import { systemClock } from '../../core/util/clock.ts';
import { InvalidArgumentError } from '../../core/util/errors.ts';
import { checkCallback } from '../../core/util/option-checks.ts';
import { systemRandom } from '../../core/util/random.ts';
import { explainThrown } from '../../core/util/reason.ts';
import { createContext, type LocalContext } from '../../testing/lambda-context.ts';
import { OwnTime } from './own-time.ts';

/** Name of the function that all local handlers run as. */
export const FUNCTION_NAME = 'holdfast-local';

export const DEFAULT_TIMEOUT_MS = 30_000;

/** Lambda's longest time limit. A local handler may be meant for Managed Instances. */
export const TIMEOUT_MS_MAX = LONGEST_TIMEOUT_MS.managed;

/** Lambda's limit for the event and for the result of an invocation. */
const PAYLOAD_BYTES_MAX = 6 * 1_024 * 1_024;

/** Reports the end of a handler that returns no promise. */
type Callback = (error?: unknown, result?: unknown) => void;

/** A Lambda handler. */
export type LocalHandler<Event, Result> = (
  event: Event,
  context: LocalContext,
  callback: Callback,
) => Result;

/** Options of an invocation. */
export interface InvokeOptions {
  /** Time limit of the function, in milliseconds, up to 90 minutes. @default 30_000 */
  readonly timeoutMs?: number | undefined;
}

/**
 * Returns a function that calls `handler` as Lambda does: with an event that has been JSON, a
 * context, and a time limit. Unlike Lambda, it can't stop a handler that runs past that limit.
 *
 * @throws `invalid-argument`
 */
export function deploy<Event, Result>(
  handler: LocalHandler<Event, Result>,
  { timeoutMs = DEFAULT_TIMEOUT_MS }: InvokeOptions,
): (event: unknown) => Promise<Awaited<Result>> {
  checkCallback('handler', handler, 'a local function');
  checkFunctionTimeout(timeoutMs, TIMEOUT_MS_MAX);
  return async (event = {}): Promise<Awaited<Result>> => {
    const payload = JSON.parse(stringifyPayload('event', event) ?? '{}');
    const result = await runHandler(handler, payload, timeoutMs);
    stringifyPayload('result of the handler', result);
    return result as Awaited<Result>;
  };
}

async function runHandler<Event>(
  handler: LocalHandler<Event, unknown>,
  event: Event,
  timeoutMs: number,
): Promise<unknown> {
  let cancelTimeout = () => {};
  const timedOut = () => new Error(`the handler timed out after ${timeoutMs} ms`);
  const deadlineMs = systemClock.monotonicMs() + timeoutMs;
  const ownTime = new OwnTime();
  return new Promise((resolve, reject) => {
    cancelTimeout = systemClock.startTimer(timeoutMs, () => reject(timedOut())).cancel;
    const callback: Callback = (error, result) => (error ? reject(error) : resolve(result));
    const context = createContext({
      functionName: FUNCTION_NAME,
      awsRequestId: systemRandom.id(),
      getRemainingTimeInMillis: () =>
        Math.max(0, Math.floor(deadlineMs - systemClock.monotonicMs())),
      done: callback,
    });
    const returned = ownTime.begin(() => handler(event, context, callback));
    const takesCallback = handler.length >= 3 && returned === undefined;
    // Passing the promise to `resolve` would keep the timeout from rejecting.
    if (!takesCallback) Promise.resolve(returned).then(resolve, reject);
  }).finally(() => {
    cancelTimeout();
    // Synchronous work can pass the deadline, and end before the timer gets its turn.
    if (ownTime.end() > timeoutMs) throw timedOut();
  });
}

/** Converts an event or a result to JSON, within Lambda's limit. @throws `invalid-argument` */
export function stringifyPayload(argument: string, value: unknown): string | undefined {
  let json: string | undefined;
  try {
    json = JSON.stringify(value);
  } catch (error) {
    const expected = `a value that Lambda can send as JSON (${explainThrown(error)})`;
    throw new InvalidArgumentError(argument, expected, value);
  }
  const bytes = Buffer.byteLength(json ?? '');
  if (bytes <= PAYLOAD_BYTES_MAX) return json;
  throw new InvalidArgumentError(argument, `at most Lambda's ${PAYLOAD_BYTES_MAX} bytes`, bytes);
}
