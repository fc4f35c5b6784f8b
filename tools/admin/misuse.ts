import { HoldfastError } from '../../lib/core/util/errors.ts';

/** Returns the error for a mistake in what the operator has typed or supplied. */
export function misuse(message: string, options?: ErrorOptions): HoldfastError {
  return new HoldfastError('invalid-argument', message, options);
}
