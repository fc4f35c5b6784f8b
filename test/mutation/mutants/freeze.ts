import type { Mutant } from '../mutant.ts';

/** Changes of released behavior that keep every guarantee. Only the comparison of releases sees them. */
export const FREEZE_MUTANTS = [
  {
    name: 'extra-read-is-copied-sooner',
    realBug: "A constant is tuned, and a subscriber sends more copies of its documents' reads",
    file: 'lib/config/read/catch-up.ts',
    find: 'const COPY_AFTER_MS = 150;',
    replace: 'const COPY_AFTER_MS = 75;',
  },
  {
    name: 'take-backs-off-longer',
    realBug: 'A constant is tuned, and callers that have lost several races wait longer',
    file: 'lib/core/hold/acquire.ts',
    find: 'const TAKE_BACKOFF = { firstMs: 6,',
    replace: 'const TAKE_BACKOFF = { firstMs: 12,',
  },
  {
    name: 'conflict-pauses-longer',
    realBug: 'A constant is tuned, and a transaction waits longer after its first conflict',
    file: 'lib/transaction/conflict-backoff.ts',
    find: 'const PAUSE_MS = { first: 400,',
    replace: 'const PAUSE_MS = { first: 800,',
  },
  {
    name: 'leader-reads-eventually',
    realBug: '`leader()` saves half a read unit, and can name a leader that has resigned',
    file: 'lib/election/election.ts',
    find: '.send(() => held.readLive(true)),',
    replace: '.send(() => held.readLive(false)),',
  },
  {
    name: 'record-is-given-up-early',
    realBug: 'The record of finished work is retried no longer than any other request',
    file: 'lib/extras/jobs/records.ts',
    find: 'Math.max(OUTAGE_MAX_MS.wait, outlastsMs ?? 0)',
    replace: '8_000',
  },
  {
    name: 'claim-is-read-before-release',
    realBug: 'The release of a claim reads the row first, although its caller has passed the token',
    file: 'lib/locks/claims/store.ts',
    find: 'token === undefined ? await this.read(signal) : undefined;',
    replace: 'await this.read(signal);',
  },
  {
    name: 'reservation-always-shortens',
    realBug: 'A claim ignores `shorten: false`, and a repeated sign-up makes its name temporary',
    file: 'lib/naming/names.ts',
    find: 'shorten === false && seen?.owner',
    replace: 'false && seen?.owner',
  },
  {
    name: 'typed-insert-only-puts',
    realBug: "A typed table's `insert` loses its condition, and replaces an item that exists",
    file: 'lib/transaction/typed-table.ts',
    find: "insert: step('insert'),",
    replace: "insert: step('put'),",
  },
  {
    name: 'queue-ignores-stages',
    realBug:
      'Every call waits in one line for a socket, so that finished work no longer goes first',
    file: 'lib/core/request/admission.ts',
    find: 'const { stage, signal } = place;',
    replace: "const { signal } = place;\n    const stage = 'new';",
  },
  {
    name: 'timeout-waits-for-fewer-turns',
    realBug: 'A rule is tuned, and the requests of a blocked process time out sooner',
    file: 'lib/core/util/loop-turns.ts',
    find: 'this.#countedMs(work, startMs) + timeoutMs;',
    replace: 'this.#countedMs(work, startMs) + timeoutMs / 2;',
  },
  {
    name: 'queued-call-gets-less-time',
    realBug: 'A rule is tuned, and a call that has waited for a socket gives up at another time',
    file: 'lib/core/request/last-request.ts',
    find: 'const nextMs = elapsedMs() + requestTimeoutMs;',
    replace: 'const nextMs = elapsedMs() + requestTimeoutMs / 2;',
  },
  {
    name: 'name-under-a-hold-is-read-twice',
    realBug: 'A lookup reads a name again after the check of its hold, although that hold lasts',
    file: 'lib/naming/liveness.ts',
    find: 'isOutdated ? await readClaims()',
    replace: 'isOutdated || holds.length > 0 ? await readClaims()',
  },
] as const satisfies readonly Mutant[];
