import type { RetryLoop } from '../table/retry-loop.ts';
import type { ReadKind } from '../table/slow-history.ts';
import type { WaitOptions } from '../util/option-checks.ts';
import type { PollResult } from '../watch/head-poller.ts';
import type { Chain } from './chain.ts';
import { LastReads } from './last-reads.ts';
import type { Head } from './rows.ts';

const BRIEF_RETRIES = 2;
const BRIEF_BACKOFF = { firstMs: 20, longestMs: 40 };
/** With less time than this in its invocation, a handler may need the rest for its own work. */
const AMPLE_MS = 9_000;

interface ReadOptions {
  /** Oldest head to accept without asking the table. */
  readonly maxAgeMs: number;
  /** True to retry a quick error, such as a 500. A timeout has cost enough time already. */
  readonly retriesBriefly: boolean;
  readonly kind: ReadKind;
  readonly signal: AbortSignal;
}

/**
 * Decides whether a reader may wait longer for a table that has been slow. A reader with a cached
 * value must not, if its signal or its invocation's deadline could turn that value into an error.
 *
 * @param allowedMs the caller's `timeoutMs`, shortened to the deadline of its invocation
 */
export function kindOfRead(
  chain: Chain,
  allowedMs: number,
  options: WaitOptions | undefined,
): ReadKind {
  const { signal, timeoutMs = Infinity } = options ?? {};
  const hasTime = allowedMs >= Math.min(AMPLE_MS, timeoutMs);
  const canSucceed = allowedMs >= chain.runtime.client.history.patienceMs('refresh');
  const isPatient = signal === undefined && hasTime && canSucceed;
  return isPatient || LastReads.of(chain).view === undefined ? 'refresh' : 'poll';
}

/** Reads the head of a document, and tries again after a failure that is no sign of an outage. */
export async function readHead(
  { poller, runtime, title }: Chain,
  { maxAgeMs, retriesBriefly, kind, signal }: ReadOptions,
): Promise<PollResult<Head>> {
  const { awakeClock } = runtime.platform;
  let retriesLeft = retriesBriefly ? BRIEF_RETRIES : 0;
  let retry: RetryLoop | undefined;
  let reading = poller.recent(maxAgeMs, kind);
  while (true) {
    const { frozenMs } = awakeClock;
    const result = await reading;
    if (result.kind === 'head' || signal.aborted) return result;
    // Always repeat a request that has failed across a freeze: its connection may simply have died.
    if (awakeClock.frozenMs === frozenMs) {
      const { retryable, reason } = result.failure;
      if (retriesLeft === 0 || !retryable || reason === 'timeout') return result;
      retriesLeft -= 1;
      retry ??= runtime.retrying(title, { backoff: BRIEF_BACKOFF, signal }).loop();
      if (!(await retry.pause()) || signal.aborted) return result;
    }
    reading = poller.fresh(kind);
  }
}
