/** What the page needs to tell an operator whether a change was made. */

import { HoldfastError, isHoldfastError } from '../../lib/core/util/errors.ts';

/** For calls that would wait out an outage for half a minute, while an operator looks on. */
export const BRIEFLY = { timeoutMs: 7_000 } as const;

/** The state that a dialog was opened on has changed. Nothing was written. */
export class OutdatedViewError extends Error {
  readonly code = 'view-outdated';
}

/**
 * Runs the part of a change that writes. Every change reads first, so the page can take
 * `store-unavailable` to mean that nothing was written.
 *
 * @throws `outcome-unknown` if the table stops responding, and the other errors of `write`
 */
export async function commit<Result>(write: () => Promise<Result>): Promise<Result> {
  try {
    return await write();
  } catch (cause) {
    if (!isHoldfastError(cause, 'store-unavailable') && !isHoldfastError(cause, 'closed'))
      throw cause;
    throw new HoldfastError('outcome-unknown', cause.message, { cause });
  }
}
