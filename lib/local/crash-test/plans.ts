import { escapeName } from '../../core/util/escape.ts';
import { FAULTS, type Fault } from './faults.ts';
import type { Summary } from './summary.ts';

/** The requests of an event's first invocation, by names such as `orders PutItem #1`. */
export type Path = ReadonlyMap<string, Summary>;

/** A run without a fault. */
interface PlainPlan {
  /** Index of the event that comes first. The others follow in a circle. */
  readonly first: number;
  readonly fault?: undefined;
}

/** A request at which a fault can strike. */
interface Place {
  readonly first: number;
  /** Index of the event that sends the request. */
  readonly event: number;
  /** Name of the request in that event's {@link Path}. */
  readonly request: string;
  readonly summary: Summary;
  readonly hasLaterEvents: boolean;
}

export interface FaultPlan extends Place {
  readonly fault: Fault;
}

export type Plan = PlainPlan | FaultPlan;

/** Names of runs, or their first words. */
export interface Selection {
  readonly faults: readonly string[];
  readonly skip: readonly string[];
}

const RUNS_MAX = 1_000;

export const NO_REQUEST =
  'the handler sent no request to the stack: check the events, that the handler awaits its ' +
  'requests, and that its client is from version 3 of the AWS SDK, with no `endpoint` in its code';

/** Users' tests contain these names, so their form is frozen. */
export function nameOf({ fault, request, event, first }: FaultPlan): string {
  const order = event === first ? '' : ` after events[${first}]`;
  return `${fault.name} ${request} events[${event}]${order}`;
}

/** True if `list` has the name of a run, or its first words. */
export function isListed(name: string, list: readonly string[]): boolean {
  return list.some((beginning) => `${name} `.startsWith(`${beginning} `));
}

/**
 * Returns a run for each selected fault at each request.
 *
 * @param paths what the runs without a fault have sent, by their first event, and then by event
 * @throws an `Error` if the test would try less than it seems to, or would need too many runs
 */
export function planFaults(
  paths: readonly (readonly Path[])[],
  { faults, skip }: Selection,
): FaultPlan[] {
  const places = findPlaces(paths);
  if (places.length === 0) throw new Error(NO_REQUEST);
  const possible = FAULTS.flatMap((fault) =>
    places.filter((place) => canStrike(fault, place)).map((place) => ({ ...place, fault })),
  );
  const exists = (name: string) => possible.some((plan) => isListed(nameOf(plan), [name]));
  const unknown = faults.find((name) => name.includes(' ') && !exists(name));
  const sent = `The handler sends: ${[...new Set(places.map(({ summary }) => summary.kind))].join(', ')}`;
  if (unknown !== undefined) {
    throw new Error(escapeName(`there is no run '${unknown}', which \`faults\` names. ${sent}`));
  }
  const plans = possible.filter(
    (plan) => isListed(nameOf(plan), faults) && !isListed(nameOf(plan), skip),
  );
  if (plans.length === 0) {
    throw new Error(escapeName(`\`faults\` and \`skip\` leave no run with a fault. ${sent}`));
  }
  if (plans.length <= RUNS_MAX) return plans;
  throw new Error(
    `the test needs ${plans.length} runs with a fault, and the limit is ${RUNS_MAX}: ` +
      'use fewer or smaller events, or fewer `faults`',
  );
}

function canStrike(fault: Fault, { summary, hasLaterEvents }: Place): boolean {
  return fault.appliesTo(summary) && (hasLaterEvents || fault.rivals !== 'later-events');
}

/** The first event gets faults at all requests, and a later one from where it takes a new path. */
function findPlaces(paths: readonly (readonly Path[])[]): Place[] {
  const places: Place[] = [];
  const seen = new Set<string>();
  for (const position of paths.keys()) {
    const hasLaterEvents = position < paths.length - 1;
    for (const [first, byEvent] of paths.entries()) {
      const event = (first + position) % paths.length;
      let isNewPath = false;
      for (const [request, summary] of byEvent[event] ?? []) {
        const step = `${event} ${request} ${summary.shape}`;
        isNewPath ||= !seen.has(step);
        seen.add(step);
        if (isNewPath) places.push({ first, event, request, summary, hasLaterEvents });
      }
    }
  }
  return places;
}
