import type { Runtime } from '../runtime/runtime.ts';
import type { Resource } from '../table/client.ts';
import { OUTAGE_MAX_MS } from '../table/retry-loop.ts';
import type { RetryingClient } from '../table/retrying-client.ts';

/**
 * Returns the client for rows that record work. It retries for 30 seconds, until a request has a
 * response and the table's time is known.
 *
 * @param signal ends the retries. By default they go on while the instance closes, because work
 *   that is not recorded would be repeated.
 */
export function recordClient(
  runtime: Runtime,
  { kind, name }: Resource,
  signal = runtime.overdue,
): RetryingClient {
  const options = { outageMaxMs: OUTAGE_MAX_MS.wait, needsTime: true, signal };
  return runtime.retrying(`${kind} '${name}'`, options);
}
