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
