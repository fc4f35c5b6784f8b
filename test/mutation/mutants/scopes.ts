import type { Mutant } from '../mutant.ts';

const BODY = 'lib/hold/body.ts';
const INVOCATION = 'lib/table/invocation.ts';
const INVOCATION_HOLDS = 'lib/hold/invocation-holds.ts';

/** Bugs that free a hold before its work has ended, or that reach another caller's hold. */
export const SCOPE_MUTANTS = [
  {
    name: 'exit-releases-under-work',
    realBug: 'one record of a batch throws, and the lock of another is freed while it still runs',
    file: INVOCATION_HOLDS,
    find: '    if (callback?.isUnderWay) {',
    replace: '    if (false) {',
  },
  {
    name: 'deadline-releases-under-work',
    realBug: 'the next holder starts beside the last write of a function that has timed out',
    file: INVOCATION_HOLDS,
    find: 'hold.leaveToLease(reason as Error);',
    replace: 'void hold.release();',
  },
  {
    name: 'throw-releases-at-once',
    realBug: 'a sibling with try and finally loses its lock in the middle of its work',
    file: INVOCATION_HOLDS,
    find: 'const AFTER_THROW_MS = 1_000;',
    replace: 'const AFTER_THROW_MS = 0;',
  },
  {
    name: 'return-ends-shared-work',
    realBug: 'an invocation that returns ends the tasks that it has started for others',
    file: INVOCATION,
    find: 'if (this.platform.overlaps || this.hasHandlers) {',
    replace: 'if (false) {',
  },
  {
    name: 'suspension-unnoticed',
    realBug: 'a durable execution goes on after others have had its lock',
    file: 'lib/api/handler.ts',
    find: '(failure ?? result)',
    replace: 'result',
  },
  {
    name: 'outer-call-releases-under-work',
    realBug: 'the lock is freed while a reentrant call that nobody awaits still runs',
    file: 'lib/hold/callback.ts',
    find: 'return this.#pending > 0;',
    replace: 'return this.#pending > this.#newest.size;',
  },
  {
    name: 'reentrant-siblings-overlap',
    realBug: 'two reentrant deposits in a Promise.all read the same balance',
    file: BODY,
    find: 'earlier !== undefined && hold.grant.isExclusive',
    replace: 'false',
  },
  {
    name: 'changes-reach-the-next-caller',
    realBug: "the repair of one caller's failed upgrade downgrades the next caller",
    file: 'lib/hold/grant.ts',
    find: '  isAmended = false;',
    replace: `get isAmended() { return false; }
      set isAmended(_) {}
      unordered = (this.changes.run = (change) => Promise.resolve().then(change));`,
  },
  {
    name: 'amended-grant-passed-on',
    realBug: "a reader inherits the entry that another's failed upgrade has made a writer's",
    file: 'lib/hold/hold.ts',
    find: ' || this.grant.isAmended',
    replace: '',
  },
  {
    name: 'repair-reaches-the-next-caller',
    realBug:
      'a reader gets in beside a writer, whom the repair of an earlier caller has downgraded',
    file: 'lib/hold/grant.ts',
    find: 'readonly changes = new Queue();\n  /** True once a change was begun. That may still arrive, so no later caller must get the grant. */\n  isAmended = false;',
    replace: 'get changes() { return new Queue(); } set isAmended(_) {}',
  },
  {
    name: 'lost-release-unreported',
    realBug: 'a shutdown reports success although its lock stays held',
    file: 'lib/hold/holds.ts',
    find: '[...inDoubt, ...this.#holds]',
    replace: '[...this.#holds]',
  },
  {
    name: 'close-waits-for-its-caller',
    realBug: 'a job that awaits close() is never recorded, and runs again',
    file: 'lib/api/closing.ts',
    find: 'const INSIDE_RESERVE_MS = 2_000;',
    replace: 'const INSIDE_RESERVE_MS = -1_000;',
  },
  {
    name: 'closed-before-leaving',
    realBug: 'the error of a closed wait ends the process while it is still in the queue',
    file: 'lib/hold/local-queue.ts',
    find: 'if (closing.aborted) {\n      const withdrawal',
    replace: 'if (false) {\n      const withdrawal',
  },
  {
    name: 'timeout-before-first-attempt',
    realBug: 'a timeout of 0 never gets a free lock',
    file: 'lib/hold/local-queue.ts',
    find: 'if (this.#isWaiting) caller.timeOut();',
    replace: 'caller.timeOut();',
  },
  {
    name: 'no-grace-after-a-lapse',
    realBug: 'small claims overtake a large one as soon as the dead waiter before it has lapsed',
    file: 'lib/hold/decide.ts',
    find: ', ...lapses)',
    replace: ')',
  },
  {
    name: 'share-from-a-later-place',
    realBug: 'late copies of a join and a take make an entry that a late bind keeps alive',
    file: 'lib/hold/statements.ts',
    find: "'#wait < :behind AND #free >= :need',",
    replace: "'attribute_exists(#wait) AND #free >= :need',",
  },
  {
    name: 'bind-any-token',
    realBug: 'a late bind keeps alive what a late copy of a refused take has made',
    file: 'lib/hold/statements.ts',
    find: "event = :event',\n  '#held.#token = :token',",
    replace: "event = :event',\n  'attribute_exists(#held)',",
  },
  {
    name: 'converted-loss-overlooked',
    realBug: 'using() succeeds although the hold that its function converted it into was lost',
    file: 'lib/hold/body.ts',
    find: "=== 'converted') throwIfGrantLost(hold);",
    replace: "=== 'converted') continue;",
  },
  {
    name: 'ended-callbacks-kept',
    realBug: 'a loop whose rounds start each other under a lock keeps every round in memory',
    file: 'lib/hold/callback.ts',
    find: 'each.outer?.isUnderWay === false',
    replace: 'false',
  },
  {
    name: 'nested-call-outlives-the-lock',
    realBug: 'a sibling throws, and the lock is freed before the function of a nested call runs',
    file: 'lib/hold/callback.ts',
    find: ' outer.waitFor(call, patienceMs);',
    replace: ';',
  },
  {
    name: 'nested-call-keeps-what-it-asks-for',
    realBug: 'a call in the background keeps the lock for which it waits',
    file: BODY,
    find: 'if (hold !== undefined) for',
    replace: 'if (false) for',
  },
  {
    name: 'nested-request-frees-the-outer-hold',
    realBug: 'a helper takes a read lock of its own, and the outer one is freed under its caller',
    file: BODY,
    find: 'if (now !== undefined) return now;',
    replace: '',
  },
  {
    name: 'successor-keeps-the-permit',
    realBug: 'a task that starts its successor keeps the permit for which that waits',
    file: 'lib/hold/callback.ts',
    find: 'if (!outer.holds.some(isExempt)) ',
    replace: '',
  },
  {
    name: 'chain-waits-for-its-end',
    realBug: 'each page starts the next under a lock of its own, and keeps that for a second',
    file: 'lib/hold/nested-call.ts',
    find: 'this.#hasWorked = true;\n      this.#endGraces();',
    replace: '',
  },
  {
    name: 'background-call-keeps-the-lock',
    realBug: 'a worker that was started under a lock keeps that for its whole lease',
    file: 'lib/hold/callback.ts',
    find: 'call.onLeftBehind?.(this);',
    replace: ';',
  },
  {
    name: 'failed-job-counts-as-returned',
    realBug: 'one branch of a job throws, and its retry runs beside the other',
    file: 'lib/jobs/outcome.ts',
    find: 'Callback.noteThrow();',
    replace: '',
  },
] as const satisfies readonly Mutant[];
