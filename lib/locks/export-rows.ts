/**
 * An export is an entry that no process renews. A repeatable adoption renames it, and keeps its
 * `until`, so the units stay reserved if the adopter dies. The new name carries the export's id and
 * the end of the adopter's own lease, because 1.0.0-rc.1 strips unknown fields from entries.
 */
import type { Entry, Holder, Row } from '../hold/rows.ts';
import type { ItemAddress } from '../table/engine.ts';
import { type UpdateStatement, updateOf, updateText } from '../table/statement.ts';

const ADOPTER = /\+([^+/]+)\+(\d+)$/;

/** Returns the id of a repeatable adoption whose lease ends at `until`. */
export function adopterId(id: string, exportId: string, until: number): string {
  return `${id}+${withoutLabel(exportId)}+${until}`;
}

/** Returns the entry of an export's repeatable adoption, and the end of the adopter's own lease. */
export function findAdopter(
  row: Row,
  exportId: string,
): { readonly holder: Holder; readonly until: number } | undefined {
  for (const holder of row.holders) {
    const [, of, until] = ADOPTER.exec(holder.id) ?? [];
    if (of === withoutLabel(exportId)) return { holder, until: Number(until) };
  }
  return undefined;
}

/**
 * Turns an adopter's entry into the export again.
 *
 * - `#held`: a late copy must not bring back an export that has been released.
 * - no `isEnding`: an operator's end must not be undone.
 */
const RESTORE = updateText(
  'SET #export = :entry, revision = revision + :one, event = :event REMOVE #held',
  'attribute_exists(#held) AND attribute_not_exists(#held.isEnding)',
);

export function restoreExport(
  row: ItemAddress,
  id: string,
  exportId: string,
  { units, until, token }: Entry,
): UpdateStatement {
  const names = { '#held': `held:${id}`, '#export': `held:${exportId}` };
  const entry = { units, until, token, isFinal: true };
  return updateOf(row, RESTORE, names, { ':entry': entry, ':one': 1, ':event': 'exported' });
}

/** An export or adoption is conditional on the revision that it saw. This write makes that fail. */
const CANCEL = updateText('SET revision = revision + :one, event = :event', 'revision = :seen');

export function cancelAmendment(row: ItemAddress, seen: number): UpdateStatement {
  return updateOf(row, CANCEL, {}, { ':seen': seen, ':one': 1, ':event': 'cancelled' });
}

function withoutLabel(id: string): string {
  return id.slice(id.lastIndexOf('/') + 1);
}
