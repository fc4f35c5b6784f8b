/** Finds the `reservationMs` with which `VirtualTable` is as fast as a real table. */
import { VirtualTable } from '../../lib/testing/index.ts';
import { BUYERS, RUSHES, type Rush } from './app/rush.ts';

export const RESERVATION_MS = { least: 1, most: 128 } as const;
/** Narrows the range down to 8%, which is about the noise of one rush. */
const BISECTIONS = 6;

/**
 * Returns `undefined` if the rate is at or beyond the ends of what the model can do.
 *
 * @param measured a blind rush. With reads, the model has the same rate from 1 to 18 ms
 */
export async function fitReservation(
  measured: Pick<Rush, 'perSecond' | 'readMs'>,
): Promise<number | undefined> {
  let shortMs: number = RESERVATION_MS.least;
  let longMs: number = RESERVATION_MS.most;
  for (let step = 0; step < BISECTIONS; step += 1) {
    const reservationMs = Math.sqrt(shortMs * longMs);
    const { perSecond } = await simulateRush({ reservationMs, readMs: measured.readMs });
    if (perSecond > measured.perSecond) shortMs = reservationMs;
    else longMs = reservationMs;
  }
  const isInside = shortMs > RESERVATION_MS.least && longMs < RESERVATION_MS.most;
  return isInside ? Math.sqrt(shortMs * longMs) : undefined;
}

interface Model {
  readonly reservationMs: number;
  readonly readMs: number;
  readonly seed?: number;
}

export function simulateRush({ readMs, ...options }: Model): Promise<Rush> {
  // Each direction takes about half of a read.
  const latency = { fromMs: 0.4 * readMs, toMs: 0.6 * readMs };
  const table = new VirtualTable({ tables: { stock: ['id'] }, latency, ...options });
  const instances = Array.from({ length: BUYERS }, (_, n) => table.process(`buyer-${n}`).holdfast);
  const nowMs = () => table.clock.monotonicMs();
  return table.clock.run(RUSHES.blind({ instances, table: 'stock', id: 'item', nowMs }));
}
