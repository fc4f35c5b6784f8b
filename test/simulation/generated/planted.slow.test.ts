import { describe, expect, it } from 'vitest';
import { expectFound } from '../../mutation/control.ts';
import { loadLibrary } from '../../mutation/load.ts';
import type { MutantName } from '../../mutation/mutants.ts';
import type { Actor, Body, Program, Resource, Step } from './program.ts';
import { runProgram } from './run.ts';
import { search } from './search.ts';
import type { ThemeName } from './themes.ts';
import type { Check } from './verdict.ts';

/** A search ends at its first finding, long before this. */
const PROGRAMS_MAX = 1_500;
const LINES_MAX = 40;

/** A bug for each kind of fault, and for each check. */
const BUGS: readonly (readonly [MutantName, ThemeName, Check])[] = [
  ['exit-releases-under-work', 'scopes', 'exclusion'],
  ['deadline-releases-under-work', 'scopes', 'exclusion'],
  ['return-ends-shared-work', 'queues', 'interruption'],
  ['transaction-overlooks-failed-call', 'transactions', 'atomicity'],
  ['discarded-attempt-releases', 'transactions', 'exclusion'],
  ['repair-reaches-the-next-caller', 'upgrades', 'exclusion'],
  ['schedule-watches-its-own-lock', 'schedules', 'exclusion'],
  ['outer-call-releases-under-work', 'scopes', 'exclusion'],
  ['nested-call-outlives-the-lock', 'endings', 'exclusion'],
  ['transaction-outlives-the-lock', 'endings', 'exclusion'],
  ['closing-releases-under-work', 'scopes', 'exclusion'],
  ['schedule-stop-drops-the-result', 'schedules', 'repetition'],
  ['schedule-stop-waits-for-itself', 'schedules', 'settling'],
  ['lost-release-unreported', 'shutdowns', 'truth'],
  ['frozen-before-cleanup', 'scopes', 'leftovers'],
  ['session-ends-under-promised-time', 'members', 'promise'],
  ['failed-leave-is-not-repeated', 'members', 'membership'],
];

/** One bug can break several of these checks, so each search heeds only its own. */
const CAREFUL_BUGS: readonly (readonly [MutantName, Check, RegExp])[] = [
  ['background-call-keeps-the-lock', 'promptness', /has not settled/],
  ['throw-waits-for-its-calls', 'promptness', /has not settled/],
  ['first-pause-is-the-longest', 'promptness', /nor started again/],
  ['background-call-keeps-the-lock', 'handover', /still has/],
  ['waiter-sleeps-beside-a-free-lock', 'handover', /still waits/],
  ['background-call-keeps-the-lock', 'warning', /is still in use/],
  ['read-ends-with-its-handler', 'answer', /the invocation is over|stale/],
  ['freeze-counts-as-an-outage', 'answer', /no response|stale/],
  ['response-waits-for-a-read', 'promptness', /has not responded/],
  ['round-keeps-the-round-before', 'memory', /keeps 16 of its 16 rounds/],
];

function using(resource: Resource, ...body: Body): Step {
  return { kind: 'using', resource, isReentrant: false, limit: undefined, body };
}

function service(atMs: number, ...body: Body): Actor {
  const tasks = [{ atMs, body }];
  return { platform: { kind: 'service' }, leaseMs: undefined, isFlaky: false, tasks };
}

const LONG_JOB = using('b', { kind: 'work', ms: 40_000, onAbort: 'ignores' });

/** Only one of several hundred careful programs has a waiter behind such a throw. */
const TIMEOUT_OF_A_LONG_JOB: Program = {
  isCareful: true,
  actors: [
    service(0, using('a', { kind: 'timebox', ms: 200, throws: true, body: [LONG_JOB] })),
    service(100, using('a')),
  ],
};

describe('the generator', () => {
  it('notices a lock that stays too long after a throw', async () => {
    const bug = 'throw-keeps-the-lock-without-a-limit';
    const planted = await loadLibrary(bug);
    const { violation } = await runProgram(planted, TIMEOUT_OF_A_LONG_JOB);
    expectFound(bug, violation?.message, /p2 still waits for lock 'a'/);
    expect(
      (await runProgram(await loadLibrary(), TIMEOUT_OF_A_LONG_JOB)).violation,
    ).toBeUndefined();
  });

  it.each(CAREFUL_BUGS)('finds %s by the check of %s', async (bug, check, message) => {
    const options = { seed: 1, count: PROGRAMS_MAX, theme: 'careful', check } as const;
    const { finding } = await search(await loadLibrary(bug), options);
    expectFound(bug, finding?.message, message);
    expect(finding?.text.split('\n').length).toBeLessThan(LINES_MAX);
    const { violation } = await runProgram(await loadLibrary(), finding?.program ?? { actors: [] });
    expect(violation).toBeUndefined();
  });

  it.each(BUGS)('finds %s, and shrinks its program', async (bug, theme, check) => {
    const { finding } = await search(await loadLibrary(bug), {
      seed: 1,
      count: PROGRAMS_MAX,
      theme,
    });
    expectFound(bug, finding && `${finding.check}: ${finding.text}`, new RegExp(`^${check}: `));
    expect(finding?.text.split('\n').length).toBeLessThan(LINES_MAX);
    const { violation } = await runProgram(await loadLibrary(), finding?.program ?? { actors: [] });
    expect(violation).toBeUndefined();
  });
});
