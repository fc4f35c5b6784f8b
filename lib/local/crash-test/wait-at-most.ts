import { systemClock } from '../../core/util/clock.ts';

/** Waits until `work` has settled, or `limitMs` have passed. Never throws. */
export function waitAtMost(limitMs: number, work: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const timer = systemClock.startTimer(limitMs, resolve);
    const finish = (): void => {
      timer.cancel();
      resolve();
    };
    work.then(finish, finish);
  });
}
