/**
 * Where today's code may be worse than a release, although the same scenario gains nothing graver.
 * An entry goes when its release is no longer compared.
 */
import type { Release } from '../../support/releases.ts';
import type { Change, Evidence } from './evidence.ts';
import type { Measure } from './measures.ts';
import type { ProgramName, Scenario } from './scenario.ts';

export interface Accepted {
  readonly reason: string;
  readonly releases: readonly Release[];
  readonly programs: readonly ProgramName[];
  readonly measures: readonly Measure[];
  /** Narrows the entry to the scenarios that the reason fits, and bounds the harm. */
  readonly applies: (scenario: Scenario, change: Change, evidence: Evidence) => boolean;
  /** Id of a scenario that needs the entry. */
  readonly example: string;
}

export const ACCEPTED: readonly Accepted[] = [
  {
    reason: 'A schedule without `onError` warns of a run that it used to skip silently.',
    releases: ['1.0.0-rc.5', '1.0.0-rc.6'],
    programs: ['schedule'],
    measures: ['warnings'],
    applies: ({ history }, { before, after }, evidence) =>
      history.length > 0 && evidence.changeOf('missed').after > 0 && after - before < 1.5,
    example: 'schedule/7/235',
  },
  {
    reason: 'A subscriber reads its other documents once for each event, and waits up to 1.5 s.',
    releases: ['1.0.0-rc.5', '1.0.0-rc.6'],
    programs: ['subscriber'],
    measures: ['meanMs', 'slowestMs', 'units'],
    applies: ({ load, history }, { measure, before, after }) => {
      const waitMs = history.length > 0 ? 1_500 : 10 * load.wayMs;
      return after - before <= (measure === 'units' ? load.rounds * load.burst : waitMs);
    },
    example: 'subscriber/871/366',
  },
  {
    reason:
      'While that read waits for a bad table, Lambda starts more environments for a busy ' +
      'subscriber, and they have no cache. Lambda repeats a failed event, but nothing repairs old ' +
      'settings that a subscriber has written back.',
    releases: ['1.0.0-rc.5', '1.0.0-rc.6'],
    programs: ['subscriber'],
    measures: ['failed', 'stale', 'meanMs', 'slowestMs', 'failingMs', 'warnings'],
    applies: ({ load, history }, { measure }, evidence) =>
      load.lambdaMs !== undefined &&
      load.gapMs < 1_000 &&
      history.length > 0 &&
      (measure !== 'failed' || fallOf(evidence, 'stale') > 0),
    example: 'subscriber/871/1129',
  },
  {
    reason: 'A call whose signal aborts during that read gets the cached value. It used to fail.',
    releases: ['1.0.0-rc.5', '1.0.0-rc.6'],
    programs: ['subscriber'],
    measures: ['stale'],
    applies: ({ load }, { before, after }, evidence) =>
      load.signalMs !== undefined && after - before <= fallOf(evidence, 'failed') + 1,
    example: 'subscriber/871/1262',
  },
  {
    reason:
      'A quiet reader waits up to 2.5 s for a table that stays slow. It learns only by waiting ' +
      'that the table is even slower, or that the document has not changed.',
    releases: ['1.0.0-rc.6'],
    programs: ['get', 'valueFor', 'subscriber'],
    measures: ['meanMs', 'slowestMs'],
    applies: ({ load, history }, { before, after }) =>
      after - before <= 1_600 &&
      (load.lambdaMs ?? Infinity) >= 20_000 &&
      load.gapMs * load.processes > 60_000 &&
      history.some((period) => period.kind === 'slow' && period.tripMs > 1_000),
    example: 'valueFor/92/4279',
  },
];

function fallOf(evidence: Evidence, measure: Measure): number {
  const { before, after } = evidence.changeOf(measure);
  return before - after;
}

export function isAccepted(
  release: Release,
  scenario: Scenario,
  change: Change,
  evidence: Evidence,
): boolean {
  return ACCEPTED.some(
    ({ releases, programs, measures, applies }) =>
      releases.includes(release) &&
      programs.includes(scenario.program) &&
      measures.includes(change.measure) &&
      applies(scenario, change, evidence),
  );
}
