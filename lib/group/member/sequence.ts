import type { MemberRow } from '../rows.ts';

/**
 * The sequence numbers of a member's events, which grow across all incarnations of its id. Each
 * incarnation stores a base. A change has the base plus its version, and the departure one more.
 *
 * Bases follow the table's time, like generations, because the rows of earlier incarnations are
 * deleted. A generation can't serve as the base: a rejoin raises it only by 1.
 */
const NUMBERS_PER_MS = 1_000;
/** Room for the changes that an incarnation makes after another one has read its row. */
const HEADROOM = 1_000;
/** Keeps a rejoin below a newer process that is joining at the same moment, and will replace it. */
const REJOIN_BEHIND_MS = 5_000;
/**
 * Without a stored base, each rejoin gets this many numbers. The last three digits of a generation
 * count the rejoins, and each takes longer than the 100 ms that these numbers stand for.
 */
const NUMBERS_PER_REJOIN = 100_000;

/** Returns the number of the latest change that a row shows. */
export function lastSequence({ member, sequenceBase }: MemberRow): number {
  const { generation = 0, version = 0 } = member ?? {};
  return (sequenceBase ?? baseOfGeneration(generation)) + version;
}

/** Returns the base of an incarnation that has stored none. */
export function baseOfGeneration(generation: number): number {
  const rejoins = generation % NUMBERS_PER_MS;
  return generation + rejoins * NUMBERS_PER_REJOIN;
}

/**
 * Returns the base for an incarnation that is about to begin.
 *
 * @param rows earlier incarnations of its id
 * @param earliest lower bound of the table's time
 */
export function chooseBase(
  generation: number,
  rows: readonly MemberRow[],
  earliest: number,
): number {
  const byTime = NUMBERS_PER_MS * Math.floor(earliest - REJOIN_BEHIND_MS);
  return Math.max(generation, byTime, ...rows.map((row) => lastSequence(row) + HEADROOM));
}

/**
 * Returns the number of versions that an incarnation has to skip, so that its next change comes
 * after the departures of all others. 0 unless one of them began at the same moment.
 */
export function versionsToSkip(incarnation: string, rows: readonly MemberRow[]): number {
  const own = rows.find((row) => row.incarnation === incarnation);
  if (own === undefined) return 0;
  const departures = rows.filter((row) => row !== own).map((row) => lastSequence(row) + 1);
  const behind = Math.max(...departures) - lastSequence(own);
  return behind < 0 ? 0 : behind + HEADROOM;
}
