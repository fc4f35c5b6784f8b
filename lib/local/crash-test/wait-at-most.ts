import { systemClock } from '../../core/util/clock.ts';

/** Waits until `work` has settled, or `limitMs` have passed. Never throws. */
export async function waitAtMost(limitMs: number, work: Promise<unknown>): Promise<void> {
  const limit = Promise.withResolvers<void>();
  const timer = systemClock.startTimer(limitMs, limit.resolve);
  await Promise.race([work, limit.promise]).catch(() => {});
  timer.cancel();
}
