/** The rules of the sweep. Each compares two runs, so none needs a recorded answer. */
import { JUMP_MS } from './mishaps.ts';
import type { Observation } from './run.ts';

/** What has changed, and how. */
export interface Change {
  readonly what: 'result' | 'time' | 'requests' | 'warning' | 'rejection';
  readonly detail: string;
}

/** The timeout of one request, and the pause of a caller that has by then waited for a second. */
const FAULT_MS_MAX = 1_600;
const ROUND_TRIP_MS = 10;

function changesOf(usual: Observation, found: Observation, extraMs: number): Change[] {
  const changes: Change[] = [];
  if (found.result !== usual.result) {
    changes.push({ what: 'result', detail: `${found.result}, instead of ${usual.result}` });
  }
  if (found.ms > usual.ms + extraMs) {
    const detail = `${Math.round(found.ms)} ms instead of ${Math.round(usual.ms)}`;
    changes.push({ what: 'time', detail });
  }
  for (const code of found.warnings) {
    if (!usual.warnings.includes(code)) changes.push({ what: 'warning', detail: code });
  }
  return changes;
}

/** One fault changes no result, and costs about one request timeout at most. */
export function changesByFault(withoutFault: Observation, found: Observation): Change[] {
  return changesOf(withoutFault, found, FAULT_MS_MAX);
}

/** Nor does a jump of the caller's clocks, which may also cost the time of a sleep. */
export function changesByJump(withoutJump: Observation, found: Observation): Change[] {
  return changesOf(withoutJump, found, JUMP_MS + FAULT_MS_MAX);
}

/** A past that has ended changes nothing. */
export function changesByPast(withoutPast: Observation, found: Observation): Change[] {
  const changes = changesOf(withoutPast, found, ROUND_TRIP_MS);
  if (found.requests === withoutPast.requests) return changes;
  const detail = `${found.requests} instead of ${withoutPast.requests}`;
  return [...changes, { what: 'requests', detail }];
}

export function rejectionsOf({ rejections }: Observation): Change[] {
  return rejections.map((detail) => ({ what: 'rejection', detail }));
}
