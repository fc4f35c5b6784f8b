import type { Mutant } from '../mutant.ts';

/** Bugs that let one fault change a result, or a bad period leave a trace. */
export const RECOVERY_MUTANTS = [
  {
    name: 'slow-period-never-ends',
    realBug: 'an hour after the table was slow, a lost request takes five seconds',
    file: 'lib/table/request-timeout.ts',
    find: 'raised.at) < EVIDENCE_MS',
    replace: 'raised.at) < Infinity',
  },
  {
    name: 'freeze-taken-for-a-slow-table',
    realBug: 'a response that has waited through a freeze raises the timeout',
    file: 'lib/table/request-timeout.ts',
    find: 'isProbe || currentMs > leastMs',
    replace: 'true',
  },
  {
    name: 'slow-table-forgotten-between-calls',
    realBug: 'on a slow table, each call of a quiet function begins with too short a timeout',
    file: 'lib/table/request-timeout.ts',
    find: 'EVIDENCE_MS = 120_000',
    replace: 'EVIDENCE_MS = 15_000',
  },
  {
    name: 'one-quick-response-ends-a-slow-period',
    realBug: 'on a mostly slow table, the requests after each quick one time out',
    file: 'lib/table/request-timeout.ts',
    find: 'MIXED_MS = 15_000',
    replace: 'MIXED_MS = 0',
  },
  {
    name: 'slow-round-trip-kept',
    realBug: 'an hour after the table was slow, a hold gets a longer lease than it asks for',
    file: 'lib/table/round-trip.ts',
    find: 'Math.min(this.#recentMs, this.#quickestMs)',
    replace: 'this.#recentMs',
  },
  {
    name: 'one-error-gives-an-old-document',
    realBug: 'a read that gets a 500 returns the value of an hour ago',
    file: 'lib/config/read-head.ts',
    find: 'BRIEF_RETRIES = 2',
    replace: 'BRIEF_RETRIES = 0',
  },
  {
    name: 'old-outage-remembered',
    realBug: 'a read gives up at its first error, because another failed an hour ago',
    file: 'lib/config/document-cache.ts',
    find: 'Math.max(OUTAGE_MAX_MS.wait, this.pollMs)',
    replace: '86_400_000',
  },
  {
    name: 'one-timeout-gives-all-the-fallback',
    realBug: "one caller's lost read puts all callers on the fallback for a poll interval",
    file: 'lib/config/reader.ts',
    find: ' || !isRepeated',
    replace: '',
  },
  {
    name: 'each-flag-waits-in-an-outage',
    realBug: 'in an outage, each flag of each request waits for its timeout',
    file: 'lib/config/reader.ts',
    find: '|| !isRepeated',
    replace: '|| true',
  },
  {
    name: 'frozen-answer-passes-for-new',
    realBug: 'a program caches an answer from before a freeze as new',
    file: 'lib/runtime/read-after-freeze.ts',
    find: 'frozenMs <= requestTimeoutMs',
    replace: 'true',
  },
  {
    name: 'retries-flood-a-throttled-table',
    realBug: 'each finished run is retried every few milliseconds while the table throttles',
    file: 'lib/jobs/finished-work.ts',
    find: 'steadyRetries: 30',
    replace: 'steadyRetries: 5_000',
  },
  {
    name: 'rejection-left-unhandled',
    realBug: 'a failed read ends the process',
    file: 'lib/config/read-head.ts',
    find: 'retriesLeft -= 1;',
    replace: 'retriesLeft -= 1;\n        void Promise.reject(result.failure);',
  },
] as const satisfies readonly Mutant[];
