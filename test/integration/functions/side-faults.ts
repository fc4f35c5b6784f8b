/** A history's way through a fan-out whose bus is healthy, while its other targets are not. */
import type { Sinks } from '../../../functions/fanout/fan-out.ts';
import { VirtualClock } from '../../../lib/testing/index.ts';
import type { Library } from '../../mutation/load.ts';
import type { ChangeScene } from './change-scene.ts';

/** Deliveries of one batch after which every fault ends. */
const OUTAGE_DELIVERIES = 8;

/**
 * Yields what has gone wrong. The broker refuses always, or each hint once. The sentinel's queue
 * refuses throughout, and the table may refuse too, for a while.
 */
export async function* checkSideFaults(
  library: Library,
  { random, records }: ChangeScene,
  { hasMembers }: { readonly hasMembers: boolean },
): AsyncGenerator<string> {
  const [isBrokerDown, isTableDown] = [random.chance(0.5), random.chance(0.5)];
  const copies = new Map<string, number>();
  const refusedHints = new Set<string>();
  const missingHints = new Set<string>();
  let [deliveries, parked] = [0, 0];
  const sinks: Sinks = {
    async putEvents(entries) {
      for (const { Detail } of entries) copies.set(Detail, (copies.get(Detail) ?? 0) + 1);
      return entries.map(() => undefined);
    },
    async sendHint(hint) {
      const text = JSON.stringify(hint);
      if (!isBrokerDown && refusedHints.has(text)) return void missingHints.delete(text);
      refusedHints.add(text);
      missingHints.add(text);
      throw new Error('the broker refuses');
    },
    sendStart: () => Promise.reject(new Error('the queue refuses')),
    async parkStart() {
      if (isTableDown && deliveries < OUTAGE_DELIVERIES) throw new Error('the table refuses');
      parked += 1;
    },
  };
  const clock = new VirtualClock({ settles: 'microtasks' });
  const memory = new library.FanOutMemory();
  const options = { eventBus: 'bus', memberMetadata: false, nowMs: 0, clock, memory };
  for (let at = 0; at < records.length && deliveries <= OUTAGE_DELIVERIES;) {
    const batch = records.slice(at, at + random.integer(1, random.pick([4, 20, 100])));
    const { response } = await clock.run(library.fanOut(batch, sinks, options));
    if (!isBrokerDown && missingHints.size > 0) yield 'a refused hint is not sent again';
    const [failure] = response.batchItemFailures;
    if (failure !== undefined && !isTableDown) yield 'events wait for another target';
    const next = failure === undefined ? at + batch.length : Number(failure.itemIdentifier);
    deliveries = failure === undefined ? 0 : deliveries + 1;
    at = next;
  }
  if ([...copies.values()].some((count) => count > 1)) yield 'an event is repeated';
  if (hasMembers && parked === 0) yield 'a join is lost';
}
