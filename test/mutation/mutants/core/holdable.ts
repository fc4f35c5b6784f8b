import type { Mutant } from '../../mutant.ts';

export const HOLDABLE_MUTANTS = [
  {
    name: 'closing-releases-under-work',
    realBug: 'a deploy releases the lock at once, while the old process is still working',
    file: 'lib/core/holdable/holds.ts',
    find: 'for (const hold of this.#holds) hold.close(reason);',
    replace: 'for (const hold of this.#holds) void hold.release();',
  },
  {
    name: 'closing-lets-go-under-work',
    realBug: 'the lock is no longer renewed while its holder shuts down',
    file: 'lib/core/holdable/holds.ts',
    find: 'for (const hold of this.#holds) hold.close(reason);',
    replace: `for (const hold of this.#holds) {
      hold.close(reason);
      hold.grant.abandon();
    }`,
  },
  {
    name: 'closing-releases-when-it-stops-waiting',
    realBug: 'the shutdown times out, and the lock is released although the work goes on',
    file: 'lib/core/holdable/holds.ts',
    find: 'for (const hold of this.#holds) hold.leaveToLease(reason);',
    replace: 'for (const hold of this.#holds) void hold.release();',
  },
  {
    name: 'closing-without-a-word',
    realBug: 'work under a lock is not told about the shutdown, and gets cut off',
    file: 'lib/core/holdable/holds.ts',
    find: 'for (const hold of this.#holds) hold.close(reason);',
    replace: '',
  },
  {
    name: 'expired-release-unreported',
    realBug: 'with a short lease, a shutdown reports success although no release has arrived',
    file: 'lib/core/holdable/holds.ts',
    find: 'grant.isReleaseUnconfirmed',
    replace: 'grant.isReleaseInDoubt',
  },
  {
    name: 'group-heartbeat-inherited',
    realBug: "a lock depends on a member's rare heartbeat, and is lost in a short outage",
    file: 'lib/core/holdable/holds.ts',
    find: 'options.heartbeatMs === undefined ?',
    replace: 'true ?',
  },
  {
    name: 'lost-release-unreported',
    realBug: 'a shutdown reports success although its lock stays held',
    file: 'lib/core/holdable/holds.ts',
    find: '[...inDoubt, ...this.#holds]',
    replace: '[...this.#holds]',
  },
  {
    name: 'own-place-shared',
    realBug: "a server's callers share one place, and starve beside a job that never pauses",
    file: 'lib/core/holdable/holds.ts',
    find: 'places ? choosePlace(queues, shared, places) : shared',
    replace: 'shared',
  },
  {
    name: 'signal-ends-every-caller',
    realBug: "one caller's signal fails all callers that share its place in the queue",
    file: 'lib/core/holdable/local-queue.ts',
    find: '        if (!this.#callers.has(caller)) return;\n',
    replace:
      'if (!this.#callers.has(caller)) return; for (const it of this.#callers) it.failed(reason);',
  },
  {
    name: 'grant-taken-for-forgotten',
    realBug:
      'a handler ends between the grant and the start of a callback, and stops that callback',
    file: 'lib/core/holdable/local-queue.ts',
    find: 'hold.callback = callback;',
    replace: '',
  },
  {
    name: 'timeout-before-first-attempt',
    realBug: 'a timeout of 0 never gets a free lock',
    file: 'lib/core/holdable/local-queue.ts',
    find: 'if (this.#isWaiting) caller.timeOut();',
    replace: 'caller.timeOut();',
  },
  {
    name: 'converted-hold-kept-after-a-throw',
    realBug: 'a writer downgrades and throws, and keeps the read lock for good',
    file: 'lib/core/holdable/local-queue.ts',
    find: 'hold.successor = converted;',
    replace: '',
  },
  {
    name: 'nested-reader-waits-for-the-writer',
    realBug: 'a helper asks for the read lock behind a writer that waits for its caller',
    file: 'lib/core/holdable/local-queue.ts',
    find: 'if (passes === undefined) return;',
    replace: 'return;',
  },
  {
    name: 'used-lease-passed-on',
    realBug: 'the next caller in a process inherits what is left of the lease',
    file: 'lib/core/holdable/local-queue.ts',
    find: 'grant.remainingMs() > neededMs',
    replace: 'grant.remainingMs() > 0',
  },
  {
    name: 'overtaking-without-end',
    realBug: 'readers that start each other all pass a waiting writer',
    file: 'lib/core/holdable/overtaking.ts',
    find: 'passes === 0 || ',
    replace: 'true || ',
  },
  {
    name: 'own-places-unlimited',
    realBug: 'each of thousands of callers polls by itself, and the process loses other holds',
    file: 'lib/core/holdable/own-places.ts',
    find: 'PLACES_MAX = HOLDERS_MAX',
    replace: 'PLACES_MAX = 10_000',
  },
  {
    name: 'own-places-for-each-option',
    realBug: 'the limit of places counts for each lease, and not for the name',
    file: 'lib/core/holdable/own-places.ts',
    find: 'if (!isFull) return key;',
    replace: 'return key;',
  },
  {
    name: 'cache-keeps-invocations',
    realBug: 'the cache of idle queues keeps the invocation of each',
    file: 'lib/core/holdable/row-queues.ts',
    find: 'new WeakRef(queue)',
    replace: '{ deref: () => queue }',
  },
  {
    name: 'idle-queues-kept',
    realBug: 'each campaign value leaves a queue in memory',
    file: 'lib/core/holdable/row-queues.ts',
    find: 'IDLE_QUEUES_MAX = 8',
    replace: 'IDLE_QUEUES_MAX = Infinity',
  },
  {
    name: 'waiters-judged-late',
    realBug: 'a paused process leaves live waiters out',
    file: 'lib/core/holdable/holdable.ts',
    find: 'held.knownAsOf(row).time);',
    replace: 'held.known.time);',
  },
] as const satisfies readonly Mutant[];
