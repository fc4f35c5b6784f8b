import type { BridgeRecord } from './stream-source.ts';

/** Outcome of one invocation. */
export type DeliveryOutcome =
  | { readonly kind: 'done' }
  /** Records before index `from` are handled, the others must be delivered again. */
  | { readonly kind: 'failed'; readonly from: number };

/**
 * Interprets a function's response as Lambda does. No response or an empty list means success.
 * Otherwise delivery resumes at the first record in the list. An unknown or missing identifier
 * fails the whole batch.
 */
export function outcomeOf(
  response: unknown,
  batch: readonly BridgeRecord[],
  reportsItemFailures: boolean,
): DeliveryOutcome {
  if (!reportsItemFailures || response === undefined || response === null || response === '') {
    return { kind: 'done' };
  }
  const failures = (response as { readonly batchItemFailures?: unknown }).batchItemFailures;
  if (failures === undefined || failures === null) return { kind: 'done' };
  if (!Array.isArray(failures)) return { kind: 'failed', from: 0 };
  if (failures.length === 0) return { kind: 'done' };
  const positions = failures.map((failure: { readonly itemIdentifier?: unknown } | null) =>
    batch.findIndex(({ dynamodb }) => dynamodb.SequenceNumber === failure?.itemIdentifier),
  );
  // An unknown identifier has position -1.
  return { kind: 'failed', from: Math.max(0, Math.min(...positions)) };
}
