import { sleep } from '../../../lib/core/util/clock.ts';
import type { Trial } from '../../contract/trial.ts';

export const PLATFORMS = ['service', 'lambda'] as const;

export type Platform = (typeof PLATFORMS)[number];

/** Runs a step of the calling process: as it is, or as one invocation. */
export type Invoke = <Result>(step: () => Promise<Result> | Result) => Promise<Result>;

const TIMEOUT_MS = 120_000;

/** A Lambda function runs only during its steps, and is frozen between them. */
export function invokerOf({ stage, process }: Trial, platform: Platform): Invoke {
  if (platform === 'service') return async (step) => step();
  return async (step) => {
    const deadlineMs = stage.clock.monotonicMs() + TIMEOUT_MS;
    const getRemainingTimeInMillis = () => deadlineMs - stage.clock.monotonicMs();
    process.clock.resume();
    try {
      return await process.holdfast.handler(step)(undefined, { getRemainingTimeInMillis });
    } finally {
      // AWS's runtime client responds an iteration of the event loop later.
      await sleep(stage.clock, 0);
      process.clock.pause();
    }
  };
}
