/**
 * A holder can release and grant to the first waiter in one write, which saves a round trip. The
 * waiter advertises its lease when it joins, so that it gets all of it.
 */
import type { HoldRequest } from '../decide.ts';
import type { HeldRow } from '../held-row.ts';
import { type HandOverSpec, NO_HAND_OVER } from '../row/presence.ts';
import type { Holder } from '../row/rows.ts';
import { handOver } from '../row/statements.ts';
import { proposeToken, timeOfToken } from '../row/tokens.ts';

/** A waiter that dies just before a hand-over blocks the others for its whole lease. */
const LEASE_MAX_MS = 60_000;
/** So the hold must be this short, and the waiter must have joined at most this long before it. */
const RECENT_MS = 1_000;

/** Returns what a waiter asks of a hand-over. */
export function handOverSpec({ leaseMs, isNeverRenewed, value }: HoldRequest): HandOverSpec {
  // A waiter with a value has to write anyway.
  return value === undefined && leaseMs <= LEASE_MAX_MS
    ? { leaseMs, isNeverRenewed }
    : NO_HAND_OVER;
}

/** Hands over for a holder of all units. Returns false if the holder still has to release. */
export async function tryHandOver(row: HeldRow, holder: Holder, heldMs: number): Promise<boolean> {
  const next = row.last?.queue[0];
  const { leaseMs, isNeverRenewed } = next?.presence ?? NO_HAND_OVER;
  if (next?.units !== holder.units || leaseMs === 0 || !row.client.time.isKnown) return false;
  const queuedMs = timeOfToken(holder.token) - timeOfToken(next.order);
  if (Math.max(heldMs, queuedMs) >= RECENT_MS) return false;
  const now = row.client.time.latest();
  const token = proposeToken(row.client.time.forToken(), row.last);
  const entry = {
    units: next.units,
    until: now + leaseMs,
    token,
    isFinal: isNeverRenewed || undefined,
  };
  return (await row.write(handOver(row.address, holder.id, next, entry, now))).kind === 'applied';
}
