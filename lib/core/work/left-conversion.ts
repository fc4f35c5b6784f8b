import type { Hold } from '../hold/hold.ts';
import { isPlainObject } from '../table/value.ts';
import { InvalidArgumentError } from '../util/errors.ts';
import { escapeName } from '../util/escape.ts';

const LEFT_OPEN =
  'the callback of using() has finished, but has neither released nor returned the hold that it ' +
  'got from downgrade() or tryUpgrade(). That hold is released now. Declare it with `await using`';

/**
 * Refuses a callback that has left a converted hold open. Releasing that hold without an error would
 * take the lock from a caller that has kept it in a variable, and goes on under it.
 *
 * @throws `invalid-argument`
 */
export function refuseLeftConversion(hold: Hold, result: unknown): void {
  const { latest } = hold.state;
  if (latest === hold || latest.ended !== undefined || contains(result, latest)) return;
  const message = `${escapeName(hold.name)}: ${LEFT_OPEN}`;
  throw new InvalidArgumentError('body', 'a callback that ends its holds', undefined, message);
}

/** True if the result is the hold, or has it in its arrays and plain objects. */
function contains(result: unknown, hold: Hold): boolean {
  // The loop also visits what it adds to the set, and each value only once.
  const values = new Set([result]);
  for (const value of values) {
    if (value === hold) return true;
    if (!Array.isArray(value) && !isPlainObject(value)) continue;
    for (const member of Object.values(value)) values.add(member);
  }
  return false;
}
