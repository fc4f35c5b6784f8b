/** Names that have several parts, each of which is held separately. Also runs in the console's page. */
import type { Resource } from '../../../lib/core/request/client.ts';

type KindAndPart = Pick<Resource, 'kind' | 'part'>;

/** Kinds that hold a row for each slot, partition, pool of a quota, or overlapping run. */
const KINDS_WITH_PARTS: readonly string[] = ['slots', 'partitions', 'quota', 'schedule'];

export function hasParts({ kind, part }: KindAndPart): boolean {
  return part === undefined && KINDS_WITH_PARTS.includes(kind);
}

/** True for the row whose holders are the processes that share a set of partitions. */
export function isMembership({ kind, part }: KindAndPart): boolean {
  return kind === 'partitions' && part === undefined;
}

const BY_NUMBERS = new Intl.Collator('en', { numeric: true });

/** Puts `partition#2` before `partition#10`. */
export function byPart(one: KindAndPart, other: KindAndPart): number {
  return BY_NUMBERS.compare(one.part ?? '', other.part ?? '');
}
