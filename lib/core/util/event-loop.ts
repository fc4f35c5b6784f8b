import { realTimers } from './real-timers.ts';

/**
 * Waits for one iteration of the event loop, so that all pending microtasks and everything they
 * queue have run. Counting microtasks instead would break with every added `await`.
 */
export function yieldToEventLoop(): Promise<void> {
  return new Promise((resolve) => {
    realTimers.setImmediate(resolve);
  });
}

/**
 * Waits until all pending microtasks and everything they queue have run, within the same iteration
 * of the event loop: Node runs a tick after the last microtask.
 */
export function afterMicrotasks(): Promise<void> {
  return new Promise((resolve) => {
    // Requested outside a microtask, the tick would run before the microtasks.
    realTimers.queueMicrotask(() => realTimers.nextTick(resolve));
  });
}

/** Every 256th tick is a full iteration, or I/O and timers would never run. */
const TICKS_PER_ITERATION = 256;

let ticks = 0;

/**
 * A faster {@link yieldToEventLoop} for code that awaits only promises, and no I/O or platform timers.
 * A full iteration also polls the operating system, which takes a third of a simulation's time.
 */
export function nextTick(): Promise<void> {
  ticks = (ticks + 1) % TICKS_PER_ITERATION;
  return ticks === 0 ? yieldToEventLoop() : afterMicrotasks();
}
