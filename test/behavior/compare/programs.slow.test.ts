/** A program that never reaches its feature would run alike on two releases, whatever changes. */
import { expect, test } from 'vitest';
import type { Library } from '../../mutation/load.ts';
import * as today from '../../mutation/surface.ts';
import { LATEST_RELEASE } from '../../support/git/releases.ts';
import { observe } from './run.ts';
import {
  drawScenario,
  PROGRAM_NAMES,
  type ProgramName,
  programOf,
  programsOf,
  SAMPLE,
} from './scenario.ts';

const LONG = { timeout: 120_000 };

const sampleOf = (program: ProgramName) => SAMPLE.filter((id) => programOf(id) === program);

async function traceOf(lib: Library, id: string): Promise<string> {
  return (await observe(lib, drawScenario(id))).events.join('\n');
}

const stuckIn = (...calls: string[]) =>
  calls.map((call) => new RegExp(` ${call} loses .*"isStuck":true`));

/** Matches the call after a storm's first two waves, if it ends after its only attempt. */
const refusedRetryAfter = (failure: string) =>
  new RegExp(`^(?!.* 2/0 tries .* 2/0 tries ).* 2/0 tries \\w+ "${failure}".* 2/0 ends \\{`, 's');

test.each<[ProgramName, RegExp[]]>([
  [
    'claims',
    [
      /"isNew":true/,
      /"isNew":false/,
      /"acquired":false/,
      /extends \{/,
      /extends undefined/,
      /returns true/,
    ],
  ],
  [
    'claimSteps',
    [/"isNew":true/, /"isNew":false/, /claims-full/, /fence-lost/, /"value":\[true,true\]/],
  ],
  ['keptSlots', [/ loses (\d) .* owns \1\n/s]],
  [
    'converged',
    [/"outcome":"converged"/, /"outcome":"timeout"/, /"silent":\[\{[^\]]*"dead"/, /"silent":\[\]/],
  ],
  [
    'rollout',
    [/pauses .*"paused"/, /resumes .*"running"/, /ends .*"finished"/, /ends .*"aborted"/],
  ],
  ['rollback', [/compacts [1-9]/, /compares \[\{/, /returns \{"version"/]],
  ['transferTo', [/transfers .*"released"/, /transfers .*"not-a-candidate"/, /resigns /]],
  ['resize', [/is refused/, /keeps the size/, /sees /]],
  ['signUp', [/confirms /, /name-taken/, /warning "HOLDFAST_NAME_SHORTENED"/]],
  [
    'namesUnderHolds',
    [
      /claims .*"hold"/,
      /keeps .*"hold"/,
      /finds .*"hold"/,
      /lists .*"hold"/,
      /name-taken/,
      /"ended"/,
    ],
  ],
  [
    'typedTable',
    [
      /finds undefined/,
      /finds .*"isNew":true/,
      /finds .*"sold":2/,
      /lists .*"sku"/,
      /check-failed/,
    ],
  ],
  ['checkedTable', [/finds .*"left":2/, /returns .*"left":0/, /item-invalid/]],
  [
    'unfinished',
    [/follows .*"failed"/, /follows .*"died"/, /clears true/, /follows undefined/, /returns false/],
  ],
  [
    'busyForget',
    [
      /"condition":"#\w+\.#\w+ ?<= ?:\w+"/,
      /sees .*"errorMessage":"no route"/,
      /returns "invalid-argument"/,
    ],
  ],
  [
    'schemaLimits',
    [
      /writes back .*"size":6/,
      /mixes schemas "item-invalid"/,
      /renames "item-invalid"/,
      /overfills "transaction-too-large"/,
    ],
  ],
  ['unstoredFailure', [/returns .*"failed"/]],
  ['deletedSchedule', [/tries .*schedule-in-use/, /deletes true/, /deletes false/]],
  ['onReplay', [/ replays /, /throws .*the callback has failed/]],
  [
    'stuckUsing',
    [
      ...stuckIn('lock', 'semaphore', 'shards', 'reader', 'writer', 'locks', 'slot'),
      /succeeds "in time"/,
      /succeeds "late"/,
      /throws "late"/,
      /hangs "late"/,
    ],
  ],
  [
    'stuckService',
    [...stuckIn('lead', 'keep', 'partitions', 'schedule'), /warning "HOLDFAST_STUCK"/],
  ],
  [
    'stuckOnce',
    [
      ...stuckIn('once'),
      /throws "late"/,
      /hangs "late"/,
      /throws "after its lease"/,
      /returns "repeated"/,
    ],
  ],
  [
    'lateSuccess',
    [/"isStuck":true.* succeeds "late".* returns "done"/s, /succeeds "after its lease"/],
  ],
  [
    'healthCheck',
    [
      /checks "false"/,
      /checks "error"/,
      /checks "hang"/,
      /warning "HOLDFAST_CHECK_FAILING"/,
      /sees [^\n]*"draining".* sees [^\n]*"active"/s,
    ],
  ],
  [
    'withRetries',
    [
      /early ends .*"no-member"/,
      /(\S+) tries a\d "refuses".* \1 ends "\w\d"/s,
      /(\S+) tries a\d .* \1 tries a\d .* \1 tries b\d /s,
      /(\S+) tries (?:.*? \1 tries ){3}/s,
      /(\S+) tries (\w+) "hangs".* \1 abandons \2 \{"name":"TimeoutError"/s,
      /(\S+) tries (\w+) "refuses".* \1 ends .* \1 abandons \2 \{"name":"TimeoutError"/s,
      /abandons .*the visitor has left/,
      /ends .*the visitor has left/,
      /ends .*"TimeoutError"/,
      /ends .*"message":"\w+ (refuses|fails)"/,
    ],
  ],
  ['retryStorm', [refusedRetryAfter('refuses'), refusedRetryAfter('hangs'), /ends "b2"/]],
  [
    'retriedRun',
    [
      /retries failed with \{\} .*"requestedRetry"/,
      /retries failed with \{"force":true\} .*"requestedRetry"/,
      /retries unrecorded with \{\} .*"invalid-argument"/,
      /retries unrecorded with \{"force":true\} .*"requestedRetry"/,
      /retries succeeded with \{"force":true\} .*"invalid-argument"/,
      /retries succeeded with \{"again":true\} .*"requestedRetry"/,
      /retries .*"state":"paused".*"requestedRetry"/,
      /retries .*"schedule-in-use"/,
      /job throws (\d+)\n.* job succeeds \1\n/s,
    ],
  ],
  [
    'canceledKey',
    [
      /failed is canceled "cancelled"/,
      /failed is canceled .*the refund has failed/,
      /failed is canceled .*"signal"/,
      /failed shows .*"cancellation":"pending"/,
      /failed shows .*"cancellation":"undone"/,
      /failed is forgotten false/,
      /failed is retried \{"status":"canceled"\}/,
      /paid is canceled "too-late"/,
      /completed is canceled "too-late"/,
      /"paid" is canceled .*"invalid-argument"/,
      /unknown is canceled .*"invalid-argument"/,
      /forced is canceled "cancelled"/,
    ],
  ],
  [
    'canceledLateRun',
    [
      /warning "HOLDFAST_RAN_AFTER_CANCEL"/,
      /is canceled .*"acquire-timeout"/,
      /late-success is canceled "cancelled".* late-success shows [^\n]*"pending"/s,
      /late-throw is canceled "cancelled".* late-throw shows [^\n]*"pending"/s,
    ],
  ],
  ['respelledEvent', [/\.000Z runs as "[^"]*:00Z"/, /\.000Z runs as "[^"]*:00\.000Z"/]],
  ['longerCache', [/ write .*"cacheMs":\D*(?!60000)\d/, / write .*"cacheMs":\D*60000/]],
  ['exitAfterLateSuccess', [/(\S+) pays [^\n]*"isStuck":true.* \1 closes .* \1 returns "paid"/s]],
  ['twoSchemas', [/returns .*"rejected"/, /returns .*"version":3,"state":"applied"/]],
  ['secondJoin', [/(\S+) leaves \{"outcome":"left"\}.* \1 returns "ended"/s]],
  ['exitAfterLostLock', [/(\S+) loses [^\n]*"not-renewed".* \1 closes .* \1 returns "paid"/s]],
])('the sample of %s has each outcome of its feature', LONG, async (program, outcomes) => {
  let missing = outcomes;
  for (const id of sampleOf(program)) {
    const trace = await traceOf(today, id);
    missing = missing.filter((outcome) => !outcome.test(trace));
    if (missing.length === 0) break;
  }
  expect(missing).toEqual([]);
});

const semaphoreWithOnePlace: Library['semaphore'] = (...given) => {
  const semaphore = today.semaphore(...given);
  const using = semaphore.using.bind(semaphore);
  semaphore.using = (work, options) => using(work, { ...options, ownPlace: false });
  return semaphore;
};

test.each<[ProgramName, Partial<Library>]>([
  ['ownPlace', { semaphore: semaphoreWithOnePlace }],
  ['orderedSequence', { sequence: (holdfast, name) => today.sequence(holdfast, name) }],
  ['refreshOthers', { onChanges: (reactions: object) => today.onChanges(reactions) }],
])(
  'the sample of %s notices a library that ignores the option',
  LONG,
  async (program, ignoring) => {
    for (const id of sampleOf(program)) {
      const trace = await traceOf(today, id);
      if ((await traceOf({ ...today, ...ignoring }, id)) === trace) continue;
      expect(await traceOf(today, id)).toBe(trace);
      return;
    }
    expect.fail(`No scenario of ${program} differs.`);
  },
);

test('only a comparison with an older release leaves a program out', () => {
  expect(programsOf([LATEST_RELEASE])).toEqual(PROGRAM_NAMES);
  const shared = programsOf(['1.0.0-rc.7', LATEST_RELEASE]);
  expect(shared).toContain('lock');
  expect(shared).not.toContain('claims');
});
