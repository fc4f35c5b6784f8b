import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { expect } from 'vitest';
import type { Log, Snapshot } from '../../../lib/group/snapshot.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Library } from '../../mutation/load.ts';
import { member } from './member.ts';

const KEEP_MS = 3_000;

/** A rebuild of the cache: its time, how its process dates that, and the members that it finds. */
const rebuild = fc.record({
  afterMs: fc.integer({ min: 0, max: 2_000 }),
  // The table's time is known within about a second, and not at all just after a suspension.
  errorMs: fc.oneof(fc.integer({ min: 0, max: 1_500 }), fc.constant(Infinity)),
  members: fc.dictionary(
    fc.constantFrom('a', 'b', 'c'),
    fc.record({ generation: fc.nat(1), version: fc.nat(1) }),
  ),
  isByOldRelease: fc.boolean(),
});
const rebuilds = fc.array(rebuild, { minLength: 1, maxLength: 8 });
type Rebuild = typeof rebuild extends fc.Arbitrary<infer Value> ? Value : never;

/** Returns what the cache holds after each rebuild. */
function play({ groupSnapshot: { deltasUpTo } }: Library, steps: readonly Rebuild[]) {
  const stored: (Snapshot & Log)[] = [];
  let [now, wasOld] = [1_000_000, false];
  for (const [revision, { afterMs, errorMs, members, isByOldRelease }] of steps.entries()) {
    now += afterMs;
    const from = Math.max(0, now - errorMs);
    const snapshot = {
      stamp: { id: `${revision}`, revision, from, to: now },
      members: Object.entries(members)
        .sort(([one], [other]) => one.localeCompare(other))
        .map(([id, parts]) => member(id, { ...parts, incarnation: `${id}-${parts.generation}` })),
      expired: [],
    };
    const before = stored.at(-1);
    let deltas = before === undefined ? [] : deltasUpTo(snapshot, before, KEEP_MS);
    // 1.0.0-rc.3 trims by its own date. Two of its rebuilds in a row can leave a gap by themselves.
    wasOld = isByOldRelease && !wasOld;
    if (before !== undefined && wasOld) {
      const added = deltas.slice(-1).map((delta) => ({ ...delta, at: from }));
      deltas = [...before.deltas.filter(({ at }) => from - at < KEEP_MS), ...added];
    }
    stored.push({ ...snapshot, deltas });
  }
  return stored;
}

guarantee(
  'a replayed log gives the members of its snapshot, however inexact the dates of its deltas are',
  { without: 'group-log-with-a-gap' },
  async (library) => {
    let longReplays = 0;
    const samples = await fc.sample(rebuilds, { seed: 1, numRuns: 500 });
    const isExact = samples.map((steps) => {
      const stored = play(library, steps);
      return stored.every((log, last) =>
        stored.slice(0, last).every((known, first) => {
          const replayed = library.groupSnapshot.replay(known, log);
          if (replayed === undefined) return true;
          if (last - first > 2) longReplays += 1;
          return isDeepStrictEqual(replayed.members, log.members);
        }),
      );
    });
    expect(longReplays).toBeGreaterThan(100);
    return isExact.every(Boolean);
  },
);
