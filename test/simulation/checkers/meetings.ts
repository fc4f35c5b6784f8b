import { groupBy } from './group-by.ts';
import type { Interval } from './history.ts';
import { failed, passed, type Verdict } from './verdict.ts';

/** A countdown of a latch. `returnedAt` is `Infinity` without a response. */
export interface Count extends Interval {
  readonly part: string;
}

/** A read of the remaining number of countdowns. */
export interface LatchRead extends Interval {
  readonly remaining: number;
}

export interface LatchRun {
  readonly count: number;
  readonly counts: readonly Count[];
  readonly reads: readonly LatchRead[];
}

export type LatchAnomaly = 'opened-early' | 'count-forgotten';

/** Checks that every read fits the countdowns before and during it. Counts reads as facts. */
export function checkLatch({ count, counts, reads }: LatchRun): Verdict<LatchAnomaly> {
  const parts = [...groupBy(counts, ({ part }) => part)];
  for (const { calledAt, returnedAt, remaining } of reads) {
    const possible = parts.filter(([, of]) => of.some((each) => each.calledAt < returnedAt)).length;
    const sure = parts.filter(([, of]) => of.some((each) => each.returnedAt < calledAt)).length;
    const seen = `${remaining} of ${count} to come (${calledAt}..${returnedAt})`;
    if (remaining < count - possible) {
      return failed('opened-early', `${seen}, when only ${possible} parts had been counted`);
    }
    if (remaining > Math.max(0, count - sure)) {
      return failed('count-forgotten', `${seen}, after ${sure} parts were surely counted`);
    }
  }
  return passed(reads.length);
}

/** A party that arrived at a barrier. */
export interface Attendance extends Interval {
  readonly id: string;
  /**
   * - `met`: the barrier opened for it, in that generation.
   * - `gone`: it gave up, and was told that it does not count.
   * - `unknown`: it may have been counted.
   */
  readonly outcome:
    | { readonly kind: 'met'; readonly generation: number }
    | { readonly kind: 'gone' }
    | { readonly kind: 'unknown' };
}

export type MeetingAnomaly = 'met-without-all' | 'met-twice';

/**
 * Checks that the barrier never opened before all parties had arrived, and that the generations of
 * each party grow. For a barrier with the same parties each time. Counts passages as facts.
 */
export function checkMeetings(
  parties: readonly string[],
  attendances: readonly Attendance[],
): Verdict<MeetingAnomaly> {
  const passages = attendances.flatMap(({ outcome, ...attendance }) =>
    outcome.kind === 'met' ? [{ ...attendance, generation: outcome.generation }] : [],
  );
  for (const [id, of] of groupBy(passages, ({ id }) => id)) {
    const inOrder = of.toSorted((one, other) => one.returnedAt - other.returnedAt);
    for (const [index, { generation }] of inOrder.entries()) {
      const before = inOrder[index - 1]?.generation ?? Number.NEGATIVE_INFINITY;
      if (generation > before) continue;
      return failed('met-twice', `${id} met in generation ${before}, and then in ${generation}`);
    }
  }
  for (const [generation, of] of groupBy(passages, ({ generation }) => generation)) {
    const openAt = Math.min(...of.map(({ returnedAt }) => returnedAt));
    const mayHaveCome = ({ calledAt, outcome }: Attendance) => {
      if (calledAt > openAt || outcome.kind === 'gone') return false;
      return outcome.kind === 'unknown' || outcome.generation === generation;
    };
    const missing = parties.filter(
      (party) => !attendances.some((each) => each.id === party && mayHaveCome(each)),
    );
    if (missing.length === 0) continue;
    const who = missing.join(', ');
    return failed('met-without-all', `generation ${generation} met by ${openAt} without ${who}`);
  }
  return passed(passages.length);
}
