import { isDeepStrictEqual } from 'node:util';
import { rowOf } from '../../../lib/core/hold/row/rows.ts';
import { sessionRowOf } from '../../../lib/core/hold/session/session-rows.ts';
import type { Attributes } from '../../../lib/core/table/attribute.ts';
import type { ItemAddress } from '../../../lib/core/table/engine.ts';
import type { Hold } from '../../../lib/index.ts';
import type { World } from './world.ts';

/**
 * Checks that nobody can get a hold during the time that `remainingMs()` has promised. It judges by
 * the rows, because a rival rarely arrives in those seconds, and one that already waits doesn't
 * read the holder's session again before its last known end.
 */
export function checkPromisedTime({ table, tenures, verdict }: World): void {
  for (const { hold, claim, label, promisedUntilMs } of tenures.findPromised()) {
    const endMs = hold && endInTable(hold, table.engine.tables.itemsOf('memory'));
    if (endMs === undefined) continue;
    const keptMs = Math.max(0, Math.ceil(endMs - table.clock.wallMs()));
    const promisedMs = Math.floor(promisedUntilMs - verdict.nowMs);
    if (keptMs >= promisedMs) continue;
    const what = `others can get ${claim.row} in ${keptMs} ms`;
    verdict.fail('promise', `${what}, although ${label} was promised ${promisedMs} ms more`);
  }
}

/** Returns when others may take over. A missing entry is left to the check of exclusion. */
function endInTable({ grant }: Hold, items: readonly Attributes[]): number | undefined {
  const find = ({ key }: ItemAddress) =>
    items.find(({ pk, sk }) => isDeepStrictEqual({ pk, sk }, key));
  const row = find(grant.row.address);
  const entry = row && rowOf(row).holders.find(({ id }) => id === grant.id);
  if (entry?.session === undefined) return entry?.until;
  const item = find(grant.row.client.sessionAddressOf(entry.session));
  const session = item && sessionRowOf(item);
  const isAlive = session !== undefined && session.endedAt === undefined;
  return Math.max(entry.until, isAlive ? session.expiresAt : 0);
}
