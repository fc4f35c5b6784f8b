import { InvalidArgumentError } from '../../lib/core/util/errors.ts';
import { buildKey } from '../../lib/integrations/http/key.ts';

/**
 * Returns the key under which `holdfast/http` keeps the request of a caller.
 *
 * @param header the request's `Idempotency-Key`
 * @throws `invalid-argument` if no request with that header can have run
 */
export function findHttpKey(caller: string, header: string): string {
  const key = buildKey(caller, header);
  if (key !== undefined) return key;
  throw new InvalidArgumentError('key', 'an Idempotency-Key of 1 to 255 ASCII characters', header);
}
