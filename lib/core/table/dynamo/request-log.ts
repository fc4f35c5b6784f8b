import { systemClock } from '../../util/clock.ts';
import { debug } from '../../util/debug.ts';
import { isCancelled, outcomeOfError } from './errors.ts';
import type { RequestMessage } from './request.ts';

/** How a request has ended. */
type Ending =
  | { readonly kind: 'answered' }
  | { readonly kind: 'error'; readonly error: unknown; readonly sent: boolean };

interface ServiceError {
  readonly name?: unknown;
  readonly code?: unknown;
  readonly $metadata?: { readonly httpStatusCode?: number; readonly requestId?: string };
}

export function outcomeOf(ending: Ending, table: string): RequestMessage['outcome'] {
  if (ending.kind === 'answered') return 'answered';
  return isCancelled(ending.error) ? 'refused' : outcomeOfError({ ...ending, table }).kind;
}

/** Writes the line of a request to the debug log. */
export function logRequest(
  operation: string,
  table: string,
  startMs: number,
  ending: Ending,
): void {
  if (debug === undefined) return;
  const durationMs = Math.round(systemClock.monotonicMs() - startMs);
  const { name, code, $metadata }: ServiceError = Object(ending.kind === 'error' && ending.error);
  const { httpStatusCode, requestId } = $metadata ?? {};
  const parts = [
    `${operation} '${table}': ${outcomeOf(ending, table)} in ${durationMs} ms`,
    name,
    code,
    httpStatusCode && `HTTP ${httpStatusCode}`,
    requestId && `request id ${requestId}`,
  ];
  debug(parts.filter((part) => part && typeof part === 'string').join(', '));
}

/** Logs a call that bypasses `exchange()`. The SDK's own retries share its line. */
export async function logCall<Output>(
  operation: string,
  table: string,
  call: Promise<Output>,
): Promise<Output> {
  const startMs = systemClock.monotonicMs();
  try {
    const output = await call;
    logRequest(operation, table, startMs, { kind: 'answered' });
    return output;
  } catch (error) {
    logRequest(operation, table, startMs, { kind: 'error', error, sent: true });
    throw error;
  }
}
