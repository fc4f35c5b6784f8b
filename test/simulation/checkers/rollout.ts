import type { Interval } from './history.ts';
import { failed, passed, type Verdict } from './verdict.ts';

/** State of a rollout in the head, from `at` until the next state. */
export interface RolloutState {
  readonly at: number;
  readonly version: number;
  /** Current rollout, `undefined` if all processes must use the version. */
  readonly rollout:
    | { readonly name: string; readonly from: number; readonly isAborted: boolean }
    | undefined;
}

/** A read of the version that a process uses. */
export interface SideRead extends Interval {
  readonly process: string;
  readonly version: number;
}

type RolloutAnomaly = 'wrong-version' | 'went-back';

/**
 * Checks that processes used a version that the head allowed at the time of the read, and that they
 * did not switch back during a rollout unless it was aborted. Counts reads as facts.
 */
export function checkRollout(
  states: readonly RolloutState[],
  reads: readonly SideRead[],
): Verdict<RolloutAnomaly> {
  const sides = new Map<string, { readonly name: string; readonly version: number }>();
  for (const read of reads.toSorted((one, other) => one.returnedAt - other.returnedAt)) {
    const { process, version, calledAt, returnedAt } = read;
    const meant = statesWithin(states, calledAt, returnedAt);
    if (!meant.some((state) => isMeant(state, version))) {
      const heads = meant.map(({ version: newest }) => newest).join(', ');
      const explanation = `${process} ran ${version} at ${returnedAt}, under heads of ${heads}`;
      return failed('wrong-version', explanation);
    }
    const [only] = meant;
    // With several possible heads, we don't know which one was read.
    if (meant.length !== 1 || only?.rollout === undefined || only.rollout.isAborted) continue;
    const { name } = only.rollout;
    const side = sides.get(process);
    if (side?.name === name && side.version > version) {
      return failed('went-back', `${process} ran ${version} after ${side.version}, in ${name}`);
    }
    sides.set(process, { name, version });
  }
  return passed(reads.length);
}

function isMeant({ version: newest, rollout }: RolloutState, version: number): boolean {
  if (rollout === undefined) return version === newest;
  return version === rollout.from || (version === newest && !rollout.isAborted);
}

/** The state at the beginning of an interval, and all states that began within it. */
function statesWithin(
  states: readonly RolloutState[],
  from: number,
  to: number,
): readonly RolloutState[] {
  const first = Math.max(
    0,
    states.findLastIndex(({ at }) => at < from),
  );
  return states.slice(first).filter(({ at }) => at <= to);
}
