/** Reads the messages in the fan-out's queue of failures. */

import { EVENT_SOURCE } from '../../../../functions/events.ts';
import type { EventEntry } from '../../../../functions/fanout/entries.ts';

/**
 * - `dropped`: a note with events that the bus has refused.
 * - `lost`: a note, or a report of Lambda, about changes that have no events.
 * - `foreign`: anything else, as in a queue that was named by mistake.
 */
export type ParsedNote =
  | { readonly kind: 'dropped'; readonly events: readonly EventEntry[] }
  | { readonly kind: 'lost'; readonly problem: string; readonly at: string | undefined }
  | { readonly kind: 'foreign' };

const GIVEN_UP_BY_LAMBDA = 'Lambda gave up on a batch of the stream';

export function parseNote(body: string): ParsedNote {
  const { problem, givenUp, events, at, DDBStreamBatchInfo, timestamp } = parseObject(body);
  if (DDBStreamBatchInfo !== undefined) {
    return { kind: 'lost', problem: GIVEN_UP_BY_LAMBDA, at: textOrNothing(timestamp) };
  }
  if (typeof problem !== 'string' || typeof givenUp !== 'number') return { kind: 'foreign' };
  if (events === undefined) return { kind: 'lost', problem, at: textOrNothing(at) };
  if (!Array.isArray(events) || !events.every(isEntry)) return { kind: 'foreign' };
  return {
    kind: 'dropped',
    events: events.map((each) => ({ ...each, Time: new Date(each.Time) })),
  };
}

function parseObject(text: string): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(text));
  } catch {
    return {};
  }
}

function isEntry(value: unknown): value is Omit<EventEntry, 'Time'> & { readonly Time: string } {
  const { Source, DetailType, Detail, EventBusName, Time } = Object(value);
  const hasTexts = [DetailType, Detail, EventBusName].every((each) => typeof each === 'string');
  return Source === EVENT_SOURCE && hasTexts && !Number.isNaN(Date.parse(Time));
}

function textOrNothing(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}
