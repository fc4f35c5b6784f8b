/**
 * Carries requests over a loss of the network, and over throttling. The SDK would spend its attempts
 * within 0.1 s, and a larger `maxAttempts` would also multiply the wait on a silent connection.
 */

import { DEFAULT_NAMESPACE } from '../../lib/core/runtime/options.ts';
import { isUnconnected } from '../../lib/core/table/dynamo/errors.ts';
import type { Engine } from '../../lib/core/table/engine.ts';
import { sleep, systemClock } from '../../lib/core/util/clock.ts';
import { intercept } from '../../lib/testing/intercept.ts';
import { probeKey } from '../admin/verify/fixture.ts';
import { OUTAGE_MS_MAX, type Outages } from './outages.ts';

/** The SDK's default. */
const ATTEMPTS = 3;
const PAUSE_MS = 500;
const PAUSE_MS_MAX = 2_000;
/** An invocation gets no further attempts in an outage, so its attempts are far apart. */
const INVOCATION_PAUSES_MS = [1_000, 8_000] as const;

export type SdkError = Error & { readonly $metadata?: { readonly httpStatusCode?: number } };

/** A failed attempt, as the SDK describes it. */
interface Failure {
  readonly error: SdkError;
  readonly errorType: string;
}

/** The failed attempts of one request. */
interface History {
  readonly failures: readonly Failure[];
  readonly last: Failure;
  /** Time since the first attempt began. */
  readonly waitedMs: number;
}

/** How long a request is repeated while the service responds with errors. */
interface ServiceLimits {
  /** How long a throttled request may wait, asked after each attempt. */
  readonly throttledMs?: () => number;
  /** The user's `AWS_MAX_ATTEMPTS`, which the SDK ignores once it has a `retryStrategy`. */
  readonly maxAttempts?: number;
}

/**
 * Lets any client of the AWS SDK repeat a request while it gets no response, or is throttled.
 *
 * @param limitMs how long a request may wait for the network, asked after each attempt. The SDK's
 *   three attempts are always made
 */
export function withPatience(
  config: object,
  outages: Outages,
  limitMs: () => number,
  { throttledMs = () => OUTAGE_MS_MAX, maxAttempts = ATTEMPTS }: ServiceLimits = {},
): object {
  const retryStrategy = strategyOf(({ failures, last, waitedMs }) => {
    if (!isRetryable(last)) return undefined;
    if (isUnanswered(last)) {
      if (waitedMs < limitMs() && !outages.isHopeless) return PAUSE_MS;
      return failures.length < ATTEMPTS ? 0 : undefined;
    }
    // Each kind of error has its own count, so that throttling leaves attempts for a 500.
    const alike = failures.filter(
      (each) => !isUnanswered(each) && each.errorType === last.errorType,
    );
    const mayWait = last.errorType === 'THROTTLING' && waitedMs < throttledMs();
    if (!mayWait && alike.length >= Math.max(ATTEMPTS, maxAttempts)) return undefined;
    return Math.min(alike.length * PAUSE_MS, PAUSE_MS_MAX);
  });
  // The SDK gives the inner `clientConfig` to the clients that fetch credentials.
  const { clientConfig } = config as { readonly clientConfig?: object };
  return { ...config, retryStrategy, clientConfig: { ...clientConfig, retryStrategy } };
}

/**
 * Returns the `retryStrategy` of an invocation. Any attempt that gets a connection may start the
 * function, so only the others are repeated throughout an outage.
 */
export function invocationStrategy(outages: Outages, { once }: { readonly once: boolean }): object {
  return strategyOf(({ failures, last, waitedMs }) => {
    const mayWait = waitedMs < OUTAGE_MS_MAX && !outages.isHopeless;
    if (isUnconnected(last.error)) return mayWait ? PAUSE_MS : undefined;
    if (once || !isRetryable(last)) return undefined;
    const sent = failures.filter(({ error }) => !isUnconnected(error));
    const pauseMs = INVOCATION_PAUSES_MS[sent.length - 1];
    return pauseMs === undefined || isUnanswered(last) ? pauseMs : PAUSE_MS;
  });
}

/**
 * Holds back the failure of a request until the table responds again. To a check of the table, an
 * outage is then one fault. The library's own requests bring a signal, and keep their timeouts.
 */
export function withPatientRequests(
  engine: Engine,
  { table, outages, signal }: { table: string; outages: Outages; signal: AbortSignal },
): Engine {
  const key = probeKey(DEFAULT_NAMESPACE);
  let waiting: Promise<void> | undefined;
  const untilBack = async () => {
    const endMs = performance.now() + OUTAGE_MS_MAX;
    while (outages.isOngoing && !signal.aborted && performance.now() < endMs) {
      await sleep(systemClock, PAUSE_MS, signal);
      const options = { signal: AbortSignal.timeout(4 * PAUSE_MS) };
      const seen = await engine.get({ table, key, consistent: false }, options);
      if (seen.kind !== 'failed') break;
    }
  };
  return intercept(engine, async (call, next) => {
    const response = await next();
    if (call.options?.signal !== undefined || !('failure' in response)) return response;
    waiting ??= untilBack().finally(() => {
      waiting = undefined;
    });
    await waiting;
    return response;
  });
}

/**
 * True if a proxy has refused a request for good, such as for its host or a wrong password. A proxy
 * that is busy, or has lost its own network, responds with 408, 429, or 5xx.
 */
export function isForbiddenByProxy(error: Error): boolean {
  const { proxyStatus } = error as { readonly proxyStatus?: number };
  return proxyStatus !== undefined && proxyStatus < 500 && ![408, 429].includes(proxyStatus);
}

function isUnanswered({ error, errorType }: Failure): boolean {
  // The SDK does not know all errors of a lost network, such as ENETDOWN and EADDRNOTAVAIL.
  const isOfNetwork = errorType === 'TRANSIENT' || 'syscall' in error || isUnconnected(error);
  return isOfNetwork && error.$metadata?.httpStatusCode === undefined;
}

function isRetryable(failure: Failure): boolean {
  return ['TRANSIENT', 'THROTTLING'].includes(failure.errorType) || isUnanswered(failure);
}

/** @param pauseAfter returns the pause before the next attempt, or `undefined` to give up */
function strategyOf(pauseAfter: (history: History) => number | undefined): object {
  const tokenOf = (failures: readonly Failure[], pauseMs: number, beganMs: number) => ({
    failures,
    beganMs,
    getRetryCount: () => failures.length,
    getRetryDelay: () => pauseMs,
  });
  return {
    acquireInitialRetryToken: async () => tokenOf([], 0, performance.now()),
    async refreshRetryTokenForRetry(token: ReturnType<typeof tokenOf>, last: Failure) {
      if (isForbiddenByProxy(last.error)) throw last.error;
      const failures = [...token.failures, last];
      const { beganMs } = token;
      const pauseMs = pauseAfter({ failures, last, waitedMs: performance.now() - beganMs });
      if (pauseMs === undefined) throw last.error;
      return tokenOf(failures, pauseMs, beganMs);
    },
    recordSuccess() {},
  };
}
