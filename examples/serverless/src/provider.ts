import type { Step } from './messages.ts';

/**
 * Only pretends to charge, refund, and send mail. Call your providers here, with `key` as their
 * idempotency key, and with `signal`.
 *
 * For a charge, return its id, or nothing if the card is declined. Throw to have the step retried.
 */
export async function callProvider(message: Step, key: string, signal: AbortSignal) {
  signal.throwIfAborted();
  if (message.step !== 'charge' || message.card === 'declined') return undefined;
  return `pretended/${key}`;
}
