import { writeAtomically } from '../core/request/multi-item.ts';
import type { RetryingClient } from '../core/request/retrying-client.ts';
import type { Statement } from '../core/table/engine.ts';

/**
 * Applies statements together or not at all. The result is `cancelled` only if a condition is false.
 *
 * @throws the table's errors
 */
export function writeWithRetries(
  table: RetryingClient,
  statements: readonly Statement[],
): Promise<{ readonly kind: 'applied' | 'cancelled' }> {
  const { client } = table;
  // With the same token, a retry after a lost response gets "applied" again.
  const token = client.random.id();
  return table.send(async () => {
    const result = await writeAtomically(client, statements, token);
    const reasons = result.kind === 'cancelled' ? result.reasons : [];
    // A reason of the kind `failed` is an error such as a conflict or throttling, and not a false
    // condition. Returning that reason makes `send` retry or throw.
    return reasons.find((reason) => reason.kind === 'failed') ?? result;
  });
}
