import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { OUTAGE_MAX_MS } from '../../lib/core/request/retry-loop.ts';
import { DEFAULT_REQUEST_TIMEOUT_MS as REQUEST_MS } from '../../lib/core/runtime/options.ts';
import type { Failure } from '../../lib/core/table/engine.ts';
import { type Library, loadChanged } from '../mutation/load.ts';
import type { Subject } from './subject.ts';
import { STORES, SUBJECTS } from './subjects.ts';
import { type Outcome, REASON, Trial } from './trial.ts';

/**
 * One sentence of `docs/reference/calls.md`. `check` throws an `AssertionError` if a call breaks
 * it.
 */
interface Rule {
  readonly appliesTo: (subject: Subject) => boolean | undefined;
  readonly check: (lib: Library, subject: Subject) => Promise<void>;
}

/** Moments between the first requests of a call, each of which takes 10 ms, and in its wait. */
const MOMENTS_MS = [0, 12, 22, 32, 42, 700];
/** A caller that leaves may first give back what it has, but doesn't wait for a silent table. */
const AT_ONCE_MS = 200;
const CAUSE = new Error('from the SDK');
const NO_TABLE: Failure = { reason: 'table-missing', retryable: false, message: '', cause: CAUSE };
const EXPIRED: Failure = { reason: 'access-denied', retryable: true, message: 'expired' };
const DENIED: Failure = { reason: 'access-denied', retryable: false, message: 'denied' };
const REFUSED: Failure = { reason: 'unavailable', retryable: true, message: 'refused' };
const TIMED_OUT = /^(\w+-timeout|too-few-members)$/;
const GAVE_UP = /^(returned|\w+-timeout|too-few-members|store-unavailable|outcome-unknown)$/;

const AFTER_SIGNAL = {
  leaves: { how: /^(returned|reason|ended)$/, withinMs: AT_ONCE_MS },
  settles: { how: /^(returned|reason|store-unavailable|outcome-unknown)$/, withinMs: REQUEST_MS },
  'leaves or releases': { how: /^(returned|reason)$/, withinMs: OUTAGE_MAX_MS.try },
  releases: { how: /^(returned|ended)$/, withinMs: OUTAGE_MAX_MS.try },
};

/** The calls of the kind `read`. */
const READS =
  /^endings$|^Config\.(ready|get|valueFor|diff|readers)$|\.(isHeld|explain|holders|leader|remaining|waiting|resolve|list|history|status|view|follow|read|peek)$/;

/** These take a further hold, meet other processes, or start background work. `close()` ends them. */
const ENDS_WITH_CLOSE =
  /(?<!Claims)\.(tryAcquire|acquire|using|campaign|resize|use|shouldRun|cancel|atLeast|converged|join)$|^(once|adopt|Latch\.wait|\w*Barrier\.(arrive|enter|leave)|Config\.ready|Membership\.update)$/;

const isAmong = (names: RegExp, subject: Subject) =>
  Object.entries(SUBJECTS).some(([name, each]) => each === subject && names.test(name));
const isRead = (subject: Subject) => isAmong(READS, subject);
const always = () => true;
const givesUp = ({ awaitsTable }: Subject) => awaitsTable !== 'always';
const canWait = ({ occupy, supply }: Subject) => (occupy ?? supply) !== undefined;
const hasTimeout = ({ takes }: Subject) => takes?.includes('timeoutMs');
const hasSignal = ({ takes }: Subject) => takes?.includes('signal');
const patienceOf = ({ awaitsTable }: Subject) =>
  awaitsTable === 'always' ? {} : { timeoutMs: 70_000 };

function ends({ how, ms }: Outcome, expected: RegExp, withinMs = Infinity, when = ''): void {
  assert.ok(expected.test(how) && ms <= withinMs, `${how} after ${ms} ms ${when}`);
}

/** Takes the table from the calling process for longer than any call retries, in both ways. */
export async function passingFaults({ process, stage }: Trial): Promise<void> {
  process.network.isolate('both-ways');
  await stage.advance(40_000);
  process.network.heal();
  process.failing = EXPIRED;
  await stage.advance(40_000);
  process.failing = undefined;
}

async function requestsOf(lib: Library, subject: Subject, callers: number): Promise<number> {
  const trial = await new Trial(lib, { callers }).free(subject);
  const before = trial.process.sent.length;
  const calls = Array.from({ length: callers }, (_, number) => trial.call({}, number));
  for (const call of calls) ends(await trial.end(call), /^returned$/);
  return trial.process.sent.length - before;
}

/** Returns the time after which the last caller has given up on a table that never responds. */
async function giveUpMs(lib: Library, subject: Subject, callers: number): Promise<number> {
  const trial = await new Trial(lib, { callers }).free(subject);
  trial.cutOffAfter(0);
  const calls = Array.from({ length: callers }, (_, number) => trial.call({}, number));
  const outcomes = await trial.stage.run(Promise.all(calls), 600_000);
  return Math.max(...outcomes.map(({ ms }) => ms));
}

/** Makes the call in a callback that has a lock, `afterMs` after the start of `close()`. */
function afterClose(trial: Trial, afterMs: number): Promise<Outcome> {
  const { holdfast, sleep } = trial.context;
  const closing = sleep(1_000).then(() => void holdfast.close());
  return trial.end(
    holdfast.lock('around').using(async () => {
      await closing;
      await sleep(afterMs);
      return trial.call();
    }),
  );
}

/** Stores a value in one of `STORES`, and returns what another process finds. */
export function roundTrip(lib: Library, store: string, value: unknown): Promise<unknown> {
  const { stage, context } = new Trial(lib);
  return stage.run(Promise.resolve(STORES[store]?.(context, value as never)));
}

/** Checks that a store keeps an unusual value, or refuses it with its path. */
export async function checkValue(lib: Library, store: string, inner: unknown): Promise<void> {
  // The function of `once` has run by then, so a function in its result is left out, and not refused.
  const expected = store === 'once' && typeof inner === 'function' ? {} : { inner };
  await roundTrip(lib, store, { inner }).then(
    (found) => assert.deepEqual(found, expected),
    (error) => assert.match(`${error.code}: ${error.message}`, /^invalid-argument: .*inner/),
  );
}

const ENTRY = 'lib/index.ts';
let secondCopy: Promise<Library> | undefined;

export const RULES = {
  'timeoutMs: 0 gets what is free': {
    appliesTo: hasTimeout,
    async check(lib, subject) {
      const trial = await new Trial(lib).free(subject);
      ends(await trial.end(trial.call({ timeoutMs: 0 })), /^returned$/);
    },
  },

  'timeoutMs bounds the wait for others': {
    // Whatever can wait must take it, unless it is meant to go on for good.
    appliesTo: (subject) => canWait(subject) && (hasTimeout(subject) || !subject.isLongRunning),
    async check(lib, subject) {
      for (const timeoutMs of [0, 3_000]) {
        const trial = await new Trial(lib).blocked(subject);
        const outcome = await trial.end(trial.call({ timeoutMs }));
        ends(outcome, TIMED_OUT, timeoutMs + AT_ONCE_MS);
        assert.ok(outcome.ms >= timeoutMs, `gave up after ${outcome.ms} ms`);
      }
    },
  },

  'a silent table prolongs timeoutMs by at most one request timeout': {
    // A call that gets its hold before the outage goes on to release it.
    appliesTo: (subject) => hasTimeout(subject) && subject.ending !== 'leaves or releases',
    async check(lib, subject) {
      for (const atMs of MOMENTS_MS) {
        const trial = await new Trial(lib).blocked(subject);
        trial.cutOffAfter(atMs);
        const outcome = await trial.end(trial.call({ timeoutMs: 1_500 }));
        ends(outcome, GAVE_UP, 1_500 + REQUEST_MS, `of an outage from ${atMs} ms on`);
      }
    },
  },

  'a call succeeds on a table that has become slow': {
    appliesTo: always,
    async check(lib, subject) {
      for (const roundTripMs of [1_500, 3_000]) {
        const trial = await new Trial(lib).free(subject);
        trial.stage.travelMs = roundTripMs / 2;
        // Overrides a subject's own timeout.
        const call = trial.call(hasTimeout(subject) ? { timeoutMs: undefined } : {});
        ends(await trial.end(call, 90_000), /^returned$/, Infinity, `at ${roundTripMs} ms`);
      }
    },
  },

  'an aborted signal starts nothing': {
    appliesTo: hasSignal,
    async check(lib, subject) {
      const trial = await new Trial(lib).free(subject);
      const before = trial.process.sent.length;
      const outcome = await trial.end(trial.call({ signal: AbortSignal.abort(REASON) }));
      ends(outcome, /^(reason|ended)$/, 0);
      await trial.stage.advance(1_000);
      assert.deepEqual([trial.process.sent.slice(before), trial.works], [[], 0]);
    },
  },

  'signal ends a wait for others, and the work never starts': {
    appliesTo: canWait,
    async check(lib, subject) {
      const trial = await new Trial(lib).blocked(subject);
      const outcome = await trial.end(trial.call({ signal: trial.abortAfter(700) }));
      ends(outcome, /^(reason|ended)$/, 700 + AT_ONCE_MS);
      await trial.unblock();
      await trial.stage.advance(3_000);
      assert.equal(trial.works, 0);
    },
  },

  'signal ends a wait for a silent table': {
    appliesTo: hasSignal,
    async check(lib, subject) {
      for (const atMs of MOMENTS_MS) {
        const trial = await new Trial(lib).blocked(subject);
        trial.cutOffAfter(atMs);
        const outcome = await trial.end(trial.call({ signal: trial.abortAfter(atMs + 100) }));
        const { how, withinMs } = AFTER_SIGNAL[subject.ending ?? 'leaves'];
        ends(outcome, how, atMs + 100 + withinMs, `of an outage from ${atMs} ms on`);
      }
    },
  },

  'callers in one process keep their own timeoutMs and signal': {
    appliesTo: canWait,
    async check(lib, subject) {
      const trial = await new Trial(lib, { callers: 3 }).blocked(subject);
      const first = trial.call({ signal: trial.abortAfter(3_000) }, 0);
      const patient = trial.call({}, 1);
      if (hasTimeout(subject)) {
        ends(await trial.end(trial.call({ timeoutMs: 500 }, 2)), TIMED_OUT, 500 + AT_ONCE_MS);
      }
      ends(await trial.end(first), /^(reason|ended)$/, 3_000 + AT_ONCE_MS);
      ends(await trial.end(patient, 1_000), /^waits$/);
      // A barrier needs all its parties.
      for (const number of [0, 2]) void trial.call({}, number);
      await trial.unblock();
      ends(await trial.end(patient), /^returned$/);
    },
  },

  'ten times the callers cost about ten times the requests': {
    appliesTo: always,
    async check(lib, subject) {
      const [few, many] = [await requestsOf(lib, subject, 4), await requestsOf(lib, subject, 40)];
      assert.ok(many <= 15 * Math.max(few, 4), `${few} requests for 4 callers, ${many} for 40`);
    },
  },

  'a long-running call outlasts outages and expired credentials': {
    appliesTo: ({ isLongRunning }) => isLongRunning,
    async check(lib, subject) {
      const trial = await new Trial(lib).blocked(subject);
      await trial.stage.run(trial.process.holdfast.lock('earlier').explain());
      const faults = passingFaults(trial);
      const call = trial.call();
      await faults;
      await trial.unblock();
      const outcome = await trial.end(call);
      ends(outcome, /^returned$/);
      assert.ok(outcome.ms >= 80_000, `ended after ${outcome.ms} ms`);
    },
  },

  'a call that awaits the table outlasts an outage at the start': {
    appliesTo: ({ awaitsTable }) => awaitsTable !== undefined,
    async check(lib, subject) {
      const trial = await new Trial(lib).free(subject);
      trial.cutOffAfter(0);
      const call = trial.call(patienceOf(subject));
      await trial.stage.advance(50_000);
      trial.process.network.heal();
      const outcome = await trial.end(call);
      ends(outcome, /^returned$/);
      assert.ok(outcome.ms >= 50_000, `ended after ${outcome.ms} ms`);
    },
  },

  'a call that awaits the table uses all of its timeoutMs, and no more': {
    appliesTo: (subject) => subject.awaitsTable !== undefined && hasTimeout(subject),
    async check(lib, subject) {
      for (const atMs of canWait(subject) ? [0, 700] : [0]) {
        const trial = await new Trial(lib).blocked(subject);
        trial.cutOffAfter(atMs);
        const outcome = await trial.end(trial.call({ timeoutMs: 60_000 }), 90_000);
        ends(outcome, GAVE_UP, 60_000 + REQUEST_MS, `of an outage from ${atMs} ms on`);
        assert.ok(outcome.ms >= 60_000, `gave up after ${outcome.ms} ms`);
      }
    },
  },

  'a wrong setup ends the wait for a first response, also after an outage': {
    appliesTo: ({ awaitsTable }) => awaitsTable !== undefined,
    async check(lib, subject) {
      for (const failure of [NO_TABLE, DENIED]) {
        for (const outageMs of [0, 20_000]) {
          const trial = await new Trial(lib).free(subject);
          trial.process.failing = outageMs > 0 ? REFUSED : failure;
          const call = trial.call(patienceOf(subject));
          await trial.stage.advance(outageMs);
          trial.process.failing = failure;
          const withinMs = outageMs > 0 ? outageMs + 10_000 : AT_ONCE_MS;
          ends(await trial.end(call), new RegExp(`^${failure.reason}$`), withinMs);
        }
      }
    },
  },

  'every caller gets the code and the cause of a failure': {
    appliesTo: ({ neverThrows }) => !neverThrows,
    async check(lib, subject) {
      const trial = await new Trial(lib, { callers: 2 }).free(subject);
      trial.process.failing = NO_TABLE;
      for (const call of [trial.call({}, 0), trial.call({}, 1)]) {
        const outcome = await trial.end(call);
        ends(outcome, /^table-missing$/, AT_ONCE_MS);
        assert.equal((outcome.error as Error).cause, CAUSE);
      }
    },
  },

  'a call without a timeout still gives up on a table that never responds': {
    appliesTo: givesUp,
    async check(lib, subject) {
      const trial = await new Trial(lib).free(subject);
      trial.cutOffAfter(0);
      const expected = subject.neverThrows ? /^returned$/ : /^(store-unav|outcome-unk|hold-ended)/;
      ends(await trial.end(trial.call()), expected);
    },
  },

  'an outage ends the calls of a crowd about as soon as a single one': {
    appliesTo: givesUp,
    async check(lib, subject) {
      const [one, many] = [await giveUpMs(lib, subject, 1), await giveUpMs(lib, subject, 20)];
      // A call whose turn begins during the outage has its own retries before it.
      assert.ok(many <= one + 3 * OUTAGE_MAX_MS.try, `${one} ms for one caller, ${many} for 20`);
    },
  },

  'close() ends a wait, and leaves nothing in the way of others': {
    appliesTo: canWait,
    async check(lib, subject) {
      const trial = await new Trial(lib).blocked(subject);
      const call = trial.call();
      await trial.stage.advance(700);
      await trial.stage.run(trial.process.holdfast.close());
      const expected = subject.isLongRunning ? /^(closed|returned)$/ : /^closed$/;
      ends(await trial.end(call), expected, 700 + AT_ONCE_MS);
      trial.process.die();
      assert.equal(trial.works, 0);
      if (subject.occupy === undefined) return;
      await trial.unblock();
      const { holdfast } = trial.stage.process('next');
      const start = await subject.open({ ...trial.context, holdfast });
      await assert.doesNotReject(trial.stage.run(start({ timeoutMs: 0 }, 0)));
    },
  },

  'after close(), a callback that keeps its hold gets what is free, and waits for nobody': {
    appliesTo: (subject) => !subject.isLongRunning,
    async check(lib, subject) {
      // While `close()` waits, and after it has given up.
      for (const afterMs of [0, 11_000]) {
        const isRefused = subject.takesHold || isAmong(ENDS_WITH_CLOSE, subject);
        const expected = isRefused ? /^closed$/ : /^returned$/;
        ends(await afterClose(await new Trial(lib).free(subject), afterMs), expected);
        if (!canWait(subject)) continue;
        const blocked = await new Trial(lib).blocked(subject);
        ends(await afterClose(blocked, afterMs), /^closed$/, AT_ONCE_MS);
      }
    },
  },

  "a call ends before its invocation's deadline, whatever its timeoutMs": {
    appliesTo: (subject) => !(subject.isLongRunning || subject.needsService),
    async check(lib, subject) {
      for (const atMs of [0, 12, 700]) {
        const trial = await new Trial(lib).blocked(subject);
        const deadlineMs = trial.stage.clock.monotonicMs() + 1_900;
        const getRemainingTimeInMillis = () => deadlineMs - trial.stage.clock.monotonicMs();
        const options = hasTimeout(subject) ? { timeoutMs: 60_000 } : {};
        const handler = trial.process.holdfast.handler(() => trial.call(options));
        trial.cutOffAfter(atMs);
        const outcome = await trial.end(handler(undefined, { getRemainingTimeInMillis }));
        ends(outcome, GAVE_UP, 1_899, `of an outage from ${atMs} ms on`);
      }
    },
  },

  'a read that a handler leaves gets its answer, also after a freeze': {
    appliesTo: isRead,
    async check(lib, subject) {
      for (const atMs of [0, 12]) {
        const trial = await new Trial(lib).free(subject);
        const { process, stage, context } = trial;
        const left: Promise<Outcome>[] = [];
        const handler = process.holdfast.handler(() => {
          left.push(trial.call(hasTimeout(subject) ? { timeoutMs: 2_000 } : {}));
          return context.sleep(atMs);
        });
        await stage.run(handler(undefined, { getRemainingTimeInMillis: () => 3_000 }));
        process.clock.pause();
        await stage.advance(60_000);
        process.clock.resume();
        ends(await trial.end(left[0] as Promise<Outcome>), /^returned$/);
      }
    },
  },

  'another call that a handler leaves in an outage ends within one request timeout': {
    appliesTo: (subject) =>
      hasSignal(subject) && !(isRead(subject) || subject.isLongRunning || subject.needsService),
    async check(lib, subject) {
      const trial = await new Trial(lib).blocked(subject);
      const left: Promise<Outcome>[] = [];
      const handler = trial.process.holdfast.handler(() => {
        left.push(trial.call());
        return trial.context.sleep(700);
      });
      trial.cutOffAfter(0);
      void handler(undefined, { getRemainingTimeInMillis: () => 60_000 });
      const expected = canWait(subject)
        ? /^closed$/
        : /^(closed|store-unav|outcome-unk|hold-ended)/;
      ends(await trial.end(left[0] as Promise<Outcome>), expected, 700 + REQUEST_MS);
    },
  },

  'an instance works with the calls of a second copy of the package': {
    appliesTo: always,
    async check(lib, subject) {
      secondCopy ??= loadChanged(ENTRY, readFileSync(ENTRY, 'utf8'));
      const maker = await secondCopy;
      assert.notEqual(maker.HoldfastError, lib.HoldfastError);
      const trial = await new Trial(lib, { maker }).free(subject);
      ends(await trial.end(trial.call()), /^returned$/);
      if (!(canWait(subject) && hasTimeout(subject))) return;
      const blocked = await new Trial(lib, { maker }).blocked(subject);
      ends(await blocked.end(blocked.call({ timeoutMs: 100 })), TIMED_OUT);
    },
  },
} as const satisfies Record<string, Rule>;
