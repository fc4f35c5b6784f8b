/**
 * Lets a subscriber look for a change whose event went to another process. Its cache could answer at
 * once, so this extra read must never fail the call, nor use up the time of the invocation.
 */

import { ageOf, type Instant, instantOf } from '../util/clock.ts';
import type { Chain } from './chain.ts';
import type { DocumentCache } from './document-cache.ts';
import { headOf } from './rows.ts';

/**
 * Longest wait for one document. A service has time to retry a lost request. While a function waits,
 * Lambda gives further events to new environments, which have no cache for an outage.
 */
const WAIT_MAX_MS = { service: 1_500, lambda: 300 };
/** Shortest wait that is worth a read. With less, a healthy table would often seem to have failed. */
const WAIT_MIN_MS = 100;
/** Share of an invocation's remaining time that all of its extra reads may take together. */
const SHARE = 0.1;
/** Lambda's default timeout, which is assumed for a handler without the wrapper. */
const ASSUMED_TIMEOUT_MS = 3_000;
/** Outside an invocation, a new budget begins after this long. A miss counts as long. */
const PERIOD_MS = 5_000;

/** Time for the extra reads of all documents and events in one invocation, or one period. */
interface Budget {
  readonly since: Instant;
  readonly isForInvocation: boolean;
  readonly totalMs: number;
  spentMs: number;
}

/** An extra read that has failed, or has come too late. */
interface Miss {
  readonly at: Instant;
  readonly budget: Budget;
  /** The instance's count of responses. A larger count shows that the table is back. */
  readonly responses: number;
  /** True if the table has not responded since the miss before. */
  readonly isRepeated: boolean;
}

export interface CatchUp {
  /**
   * Age that the caller should accept afterwards. It includes the time of the wait, or a cache could
   * expire during the wait, and cause a further read that no budget limits.
   */
  readonly acceptedMs: number;
  /** True if the table has not answered in time, so that the cache may lack a change. */
  readonly hasMissed: boolean;
}

/** Reads a document once for `event`, if its cache is younger than `maxAgeMs` and the budget allows. */
export async function catchUp<Output>(
  cache: DocumentCache<Output>,
  event: object,
  { maxAgeMs, timeoutMs = Infinity }: { maxAgeMs: number; timeoutMs: number | undefined },
): Promise<CatchUp> {
  const { runtime, poller, extraReads } = cache.chain;
  const { clock, history } = runtime.client;
  const budget = budgetOf(cache.chain);
  const { spentMs, totalMs } = budget;
  const waitMaxMs = WAIT_MAX_MS[runtime.renews ? 'service' : 'lambda'];
  const atMostMs = Math.min(waitMaxMs, Math.max(WAIT_MIN_MS, timeoutMs), totalMs - spentMs);
  const last = runtime.cached('missed extra read', (): { miss?: Miss } => ({}));
  const miss = last.miss?.responses === history.responses ? last.miss : undefined;
  // One miss may be one lost request, so the next invocation tries again.
  const isTableOut =
    miss && ageOf(clock, miss.at) < PERIOD_MS && (miss.isRepeated || miss.budget === budget);
  // The invocation's earlier waits have aged only a cache that was filled before them.
  const wasDelayed = budget.isForInvocation && poller.ageMs > ageOf(clock, budget.since);
  const acceptedMs = maxAgeMs + (wasDelayed ? spentMs : 0);
  const isNeeded = poller.isRecent(acceptedMs) && !runtime.scope.stopping.aborted;
  if (isNeeded && isTableOut) return { acceptedMs, hasMissed: true };
  if (!isNeeded || atMostMs < WAIT_MIN_MS) return { acceptedMs, hasMissed: false };

  const beganMs = clock.monotonicMs();
  const over = new AbortController();
  const reading = extraReads.get(event) ?? runtime.detached(() => read(cache, over.signal));
  extraReads.set(event, reading);
  const hasRead = await runtime.awaitCleanup(reading, { atMostMs, keepsAlive: true });
  over.abort();
  if (!hasRead) {
    const { responses } = history;
    last.miss = { at: instantOf(clock), budget, responses, isRepeated: miss !== undefined };
  }
  const waitedMs = clock.monotonicMs() - beganMs;
  // Callers that wait at the same time spend that time only once.
  budget.spentMs = Math.max(budget.spentMs, spentMs + waitedMs);
  return { acceptedMs: acceptedMs + waitedMs, hasMissed: !hasRead };
}

function budgetOf({ runtime, title }: Chain): Budget {
  const { clock } = runtime.client;
  // This call only finds out the scope, and the time that a read would get in it.
  const call = runtime.openCall({ kind: 'read', name: title }, undefined);
  const { scope, timeoutMs: leftMs } = call;
  call.dispose();
  const budgets = runtime.cached('budgets of extra reads', () => new WeakMap<object, Budget>());
  const isForInvocation = leftMs < Infinity;
  const known = budgets.get(scope);
  if (known && (isForInvocation || ageOf(clock, known.since) < PERIOD_MS)) return known;
  const totalMs = SHARE * (isForInvocation || runtime.renews ? leftMs : ASSUMED_TIMEOUT_MS);
  const budget = { since: instantOf(clock), isForInvocation, totalMs, spentMs: 0 };
  budgets.set(scope, budget);
  return budget;
}

/**
 * Reads the head and its versions, and only then tells the poller. A read through the poller would
 * make other callers wait for a lost request, or for a version that this read could not load.
 */
async function read<Output>(cache: DocumentCache<Output>, signal: AbortSignal): Promise<boolean> {
  const { runtime, poller, address, title } = cache.chain;
  const { client } = runtime;
  const table = runtime.retrying(title, { signal });
  const sent = instantOf(client.clock);
  const endRead = poller.unread.beginRead();
  try {
    const { row } = await table.send(() => client.read(address, true, (item) => item));
    if (!(await cache.preload(headOf(row), table)) || signal.aborted) return false;
    endRead();
    poller.learnFromRead(row, sent);
    return true;
  } catch {
    // The cache is still valid. When it expires, an ordinary read reports a failure that lasts.
    return false;
  }
}
