/** Shows that each rule of the matrix can fail: a planted bug breaks it for one call. */
import { AssertionError } from 'node:assert';
import { guarantee } from '../mutation/control.ts';
import type { MutantName } from '../mutation/mutants.ts';
import { checkValue, RULES } from './rules.ts';
import { on, type Subject } from './subject.ts';
import { SUBJECTS } from './subjects.ts';

const CONTROLS: Record<keyof typeof RULES, readonly [bug: MutantName, call: string]> = {
  'timeoutMs: 0 gets what is free': ['zero-timeout-never-tries', 'Sequence.next'],
  'timeoutMs bounds the wait for others': ['wait-ignores-its-timeout', 'Latch.wait'],
  'a silent table prolongs timeoutMs by at most one request timeout': [
    'settling-outlasts-the-timeout',
    'Transactions.transact',
  ],
  'an aborted signal starts nothing': ['signal-needs-a-timeout', 'Names.claim'],
  'signal ends a wait for others, and the work never starts': [
    'wait-ignores-its-signal',
    'Barrier.arrive',
  ],
  'signal ends a wait for a silent table': ['signal-waits-for-a-response', 'Latch.wait'],
  'callers in one process keep their own timeoutMs and signal': [
    'signal-ends-every-caller',
    'Holdable.using',
  ],
  'ten times the callers cost about ten times the requests': [
    'callers-race-for-one-slot',
    'Slots.acquire',
  ],
  'a long-running call outlasts outages and expired credentials': [
    'expiry-ends-a-long-running-call',
    'Election.lead',
  ],
  'a call that awaits the table outlasts an outage at the start': [
    'outage-at-the-start-is-final',
    'Config.watch',
  ],
  'a call that awaits the table uses all of its timeoutMs, and no more': [
    'outage-at-the-start-is-final',
    'Group.atLeast',
  ],
  'a wrong setup ends the wait for a first response, also after an outage': [
    'wrong-setup-taken-for-an-outage',
    'Group.watch',
  ],
  'every caller gets the code and the cause of a failure': ['error-hides-its-cause', 'once'],
  'a call without a timeout still gives up on a table that never responds': [
    'call-retries-for-good',
    'Latch.remaining',
  ],
  'an outage ends the calls of a crowd about as soon as a single one': [
    'each-caller-sits-out-the-outage',
    'Config.publish',
  ],
  'close() ends a wait, and leaves nothing in the way of others': [
    'wait-ignores-closing',
    'Latch.wait',
  ],
  'after close(), a callback that keeps its hold gets what is free, and waits for nobody': [
    'kept-callback-cannot-commit',
    'Transactions.transact',
  ],
  'a read that a handler leaves gets its answer, also after a freeze': [
    'read-ends-with-its-handler',
    'Names.resolve',
  ],
  'another call that a handler leaves in an outage ends within one request timeout': [
    'call-outlives-its-handler',
    'Sequence.next',
  ],
  "a call ends before its invocation's deadline, whatever its timeoutMs": [
    'retries-ignore-the-invocation',
    'Latch.remaining',
  ],
  'a call succeeds on a table that has become slow': ['slow-table-counts-as-dead', 'once'],
  'an instance works with the calls of a second copy of the package': [
    'instance-of-one-copy',
    'once',
  ],
};

async function passes(check: Promise<void>): Promise<boolean> {
  try {
    await check;
    return true;
  } catch (error) {
    if (error instanceof AssertionError) return false;
    throw error;
  }
}

for (const [rule, [without, call]] of Object.entries(CONTROLS)) {
  const { check } = RULES[rule as keyof typeof RULES];
  guarantee(`${call}: ${rule}`, { without }, (lib) =>
    passes(check(lib, SUBJECTS[call] as Subject)),
  );
}

guarantee(
  'readers that try at once cost linear work',
  { without: 'tries-repeat-together' },
  (lib) => {
    const { check } = RULES['ten times the callers cost about ten times the requests'];
    const reader = on(
      ({ holdfast }) => lib.readWriteLock(holdfast, 'it').read,
      (it, options) => it.tryAcquire(options),
    );
    return passes(check(lib, reader));
  },
);

guarantee('a document keeps NaN or refuses it', { without: 'value-silently-converted' }, (lib) =>
  passes(checkValue(lib, 'a document', Number.NaN)),
);
