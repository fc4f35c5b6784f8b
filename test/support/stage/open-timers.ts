import type { Clock } from '../../../lib/core/util/clock.ts';

/** Returns a function that lists the callbacks of the clock's later timers that are still running. */
export function watchTimers(clock: Clock): () => string[] {
  const open = new Set<{ readonly callback: () => void }>();
  const start = clock.startTimer.bind(clock);
  clock.startTimer = (delayMs, callback, options) => {
    const entry = { callback };
    open.add(entry);
    const fire = () => {
      open.delete(entry);
      callback();
    };
    const timer = start(delayMs, fire, options);
    return {
      cancel() {
        open.delete(entry);
        timer.cancel();
      },
    };
  };
  return () => Array.from(open, ({ callback }) => String(callback));
}
