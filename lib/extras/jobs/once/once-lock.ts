import type { HoldSpec } from '../../../core/holdable/holds.ts';
import { escapeName } from '../../../core/util/escape.ts';
import { declareTraces } from './trace-rows.ts';

export const KIND = 'once';

/** Names a key in messages. */
export function titleOfKey(key: string): string {
  return `once '${escapeName(key)}'`;
}

/**
 * Declares the lock of a key of `once`, for its runs and for whoever ends one of them.
 *
 * @param traceMs time for which a run that dies stays on record. An operator doesn't know it
 */
export function declareOnceLock(
  traceMs?: number,
): Pick<HoldSpec, 'kind' | 'notesPrior' | 'stage' | 'traces'> {
  return { kind: KIND, notesPrior: true, stage: 'begun', traces: declareTraces(traceMs) };
}
