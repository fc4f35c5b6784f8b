import type {
  DurableContextLike,
  DurableHold,
  DurableOptions,
  Semaphore,
} from '../../../lib/integrations/durable/index.ts';
import type { Lock } from '../../../lib/locks/lock.ts';
import type { Cast } from './sweep.ts';

/** Runs a block in a durable execution that never suspends, and attempts each step once. */
export function durably(
  { lib, stage }: Cast,
  resource: Lock | Semaphore,
  body: (hold: DurableHold) => unknown,
  options: Partial<DurableOptions>,
): Promise<unknown> {
  // A block waits for turns of the real event loop, and virtual time must not run away meanwhile.
  let isWaiting = true;
  const tick = () => void (isWaiting && stage.clock.startTimer(5, tick));
  const context: DurableContextLike = {
    step: (_, work) => work(),
    runInChildContext: (_, work) => work(context),
  };
  const run = async (hold: DurableHold) => {
    isWaiting = false;
    await body(hold);
    isWaiting = true;
    tick();
  };
  tick();
  return lib
    .usingDurably(context, resource as Lock, run, { leaseMs: 3_600_000, ...options })
    .finally(() => {
      isWaiting = false;
    });
}
