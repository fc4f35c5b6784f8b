import { onAbort } from '../../core/util/abort.ts';
import type { Clock } from '../../core/util/clock.ts';

/** What ends an attempt before its work has ended. */
interface AttemptLimits {
  /** `Infinity` for no limit. */
  readonly limitMs: number;
  /** Makes the error for the end of `limitMs`. */
  readonly timedOut: () => Error;
  /** The caller's signal, which must not have aborted yet. */
  readonly signal: AbortSignal | undefined;
}

/** How an attempt has ended. */
export type AttemptOutcome<Result> =
  | { readonly kind: 'returned'; readonly result: Result }
  | { readonly kind: 'expired' | 'canceled'; readonly error: unknown }
  | {
      readonly kind: 'threw';
      readonly error: unknown;
      /** Belongs to the attempt's signal, which has not aborted. */
      readonly controller: AbortController;
    };

/**
 * Runs `work` with a signal of its own, and resolves at the first of its end, its time limit, and
 * the caller's abort. After a return, the signal can't abort, so a response can be streamed.
 */
export function runTimedAttempt<Result>(
  clock: Clock,
  { limitMs, timedOut, signal }: AttemptLimits,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<AttemptOutcome<Result>> {
  return new Promise((resolve) => {
    const controller = new AbortController();
    const settle = (outcome: AttemptOutcome<Result>): void => {
      limitTimer?.cancel();
      stopFollowingCaller();
      resolve(outcome);
    };
    // Don't wait for the work. It may ignore its signal, or return half a response at the abort.
    const abandon = (kind: 'expired' | 'canceled', error: unknown): void => {
      settle({ kind, error });
      controller.abort(error);
    };
    const expire = (): void => abandon('expired', timedOut());
    const limitTimer = Number.isFinite(limitMs)
      ? clock.startTimer(limitMs, expire, { keepsProcessAlive: true })
      : undefined;
    const stopFollowingCaller = onAbort([signal], (reason) => abandon('canceled', reason));
    work(controller.signal).then(
      (result) => settle({ kind: 'returned', result }),
      (error: unknown) => settle({ kind: 'threw', error, controller }),
    );
  });
}
