/** Runs scenarios on two versions, and finds the first event in which they differ. */
import type { Library } from '../../mutation/load.ts';
import * as today from '../../mutation/surface.ts';
import { libraryOf } from './commit.ts';
import { observe } from './run.ts';
import { drawScenario } from './scenario.ts';

/** Scenarios to run on a commit, and on the working tree. */
export interface Comparison {
  readonly ids: readonly string[];
  readonly commit: string;
}

export interface Difference {
  readonly id: string;
  /** The last events that both versions have in common. */
  readonly shared: readonly string[];
  /** The next event on the earlier version, and on the later one. */
  readonly before: string;
  readonly after: string;
}

export interface Compared {
  /** Number of events that were the same on both versions. */
  readonly events: number;
  readonly differences: readonly Difference[];
}

const CONTEXT_EVENTS = 3;
const NO_EVENT = 'nothing more';

export async function compareLibraries(
  ids: readonly string[],
  earlier: Library,
  later: Library,
): Promise<Compared> {
  const differences: Difference[] = [];
  let events = 0;
  for (const id of ids) {
    const scenario = drawScenario(id);
    const expected = await observe(earlier, scenario);
    const actual = await observe(later, scenario);
    let same = 0;
    while (same < expected.length && expected[same] === actual[same]) same += 1;
    events += same;
    const [before = NO_EVENT, after = NO_EVENT] = [expected[same], actual[same]];
    const shared = expected.slice(Math.max(0, same - CONTEXT_EVENTS), same);
    if (before !== after) differences.push({ id, shared, before, after });
  }
  return { events, differences };
}

export function compare({ ids, commit }: Comparison): Promise<Compared> {
  return compareLibraries(ids, libraryOf(commit), today);
}
