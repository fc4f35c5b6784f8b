import { failureOf } from '../table/failure.ts';
import { isHoldfastError } from '../util/errors.ts';
import { warn } from '../util/warn.ts';

const OUTAGE_CODES = [
  'store-unavailable',
  'outcome-unknown',
  'clock-unknown',
  'ids-exhausted',
  'transaction-timeout',
];
/** Limits the search, because causes can form a circle. */
const CAUSES_MAX = 4;

/**
 * Warns if a call that outlasts outages ends because its function has thrown the table's error. In a
 * log, that error looks like one that passes. It stays unchanged, because programs may compare it.
 */
export function warnIfEndedByOutage(name: string, error: unknown): void {
  if (!comesFromOutage(error)) return;
  const message = `${name}: your function threw the table's error, so the call has ended for good`;
  warn('HOLDFAST_ENDED_BY_OUTAGE', `${message}. To outlast outages, pass onError`);
}

function comesFromOutage(error: unknown, depth = 0): boolean {
  if (failureOf(error)?.retryable) return true;
  if (isHoldfastError(error) && OUTAGE_CODES.includes(error.code)) return true;
  return depth < CAUSES_MAX && comesFromOutage(Object(error).cause, depth + 1);
}
