import type { Hold } from '../hold/hold.ts';
import { type Row, unitsOf } from '../hold/row/rows.ts';

/** Wait of a caller whose own hold has passed the queue. It doubles with each pass in a chain. */
const FIRST_WAIT_MS = 1_000;

/** A waiter that already holds units of its row, as for a read lock inside a read lock. */
export interface NestedWaiter {
  /** The holds that the functions around it have. Those functions may be waiting for it. */
  readonly own: readonly Hold[];
  readonly units: number;
  readonly waitedMs: number;
}

/**
 * Decides if a waiter may pass the queue, because another one there, such as a writer, waits for
 * its holds. Nothing shows if its caller awaits it. Readers that only start each other would starve
 * the writer, so each link of a chain waits longer, until the reader before it has ended first.
 *
 * @returns how often the chain has overtaken, including this time, or `undefined` if it must wait
 */
export function planOvertaking(row: Row, waiter: NestedWaiter): number | undefined {
  const own = waiter.own
    .map(({ state }) => state.latest)
    .filter(({ ended }) => ended === undefined);
  const others = row.free + unitsOf(row.holders) - unitsOf(own);
  const isStuck = own.length > 0 && row.queue.some(({ units }) => units > others);
  if (!isStuck || row.free < waiter.units) return undefined;
  const timesOvertaking = Math.min(...own.map(({ grant }) => grant.timesOvertaking));
  const isDue =
    timesOvertaking === 0 || waiter.waitedMs >= FIRST_WAIT_MS * 2 ** (timesOvertaking - 1);
  return isDue ? timesOvertaking + 1 : undefined;
}
