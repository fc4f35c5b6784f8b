/**
 * Where today's code may be worse than a release, although the same scenario gains nothing graver.
 * An entry goes when its release is no longer compared.
 */
import type { Release } from '../../support/releases.ts';
import type { Change } from './evidence.ts';
import type { Measure } from './measures.ts';
import type { ProgramName, Scenario } from './scenario.ts';

export interface Accepted {
  readonly reason: string;
  readonly releases: readonly Release[];
  readonly programs: readonly ProgramName[];
  readonly measures: readonly Measure[];
  /** Narrows the entry to the scenarios that the reason fits, and bounds the harm. */
  readonly applies: (scenario: Scenario, change: Change) => boolean;
  /** Id of a scenario that needs the entry. */
  readonly example: string;
}

export const ACCEPTED: readonly Accepted[] = [];

export function isAccepted(release: Release, scenario: Scenario, change: Change): boolean {
  return ACCEPTED.some(
    ({ releases, programs, measures, applies }) =>
      releases.includes(release) &&
      programs.includes(scenario.program) &&
      measures.includes(change.measure) &&
      applies(scenario, change),
  );
}
