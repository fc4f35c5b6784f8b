/** What the stack, its functions and the checks must agree on. */

export const NAMESPACE = 'verify';
/** The outbox whose messages the recipient gets. */
export const MESSAGES = 'messages';
/** The document whose rollout the stack's alarm aborts. */
export const GUARDED = 'guarded';
/** The documents whose alarms are always on, by the type of that alarm. */
export const UNDER_ALARM = { metric: 'under-metric', composite: 'under-composite' } as const;
/** The names whose events the subscriber gets. */
export const WATCHED = {
  first: 'ready',
  everyType: 'announced',
  deadMember: 'unwatched',
  rollout: 'rolled-out',
  ownOrigin: 'own-origin',
  otherOrigin: 'other-origin',
} as const;
export const HOLDER_MEMORY_MB = 128;
/** Some new accounts refuse a function with more, and Service Quotas doesn't show that limit. */
export const PROBE_MEMORY_MB = 512;

/** The outputs of the stack: physical names of its resources. Lists have spaces between them. */
export type Outputs = Readonly<
  Record<
    | 'Table'
    | 'Bus'
    | 'Origin'
    | 'Alarm'
    | 'StandingAlarms'
    | 'Probe'
    | 'Holder'
    | 'Finisher'
    | 'Received'
    | 'Steps'
    | 'Alarms'
    | 'FailureQueues',
    string
  >
>;

/** The name under which the subscriber also notes the event of one revision of a document. */
export function revisionName(name: string, revision: number): string {
  return `${name}@${revision}`;
}

/** Key of the row in which the subscriber notes an event, or the recipient a message. */
export function receivedKey(type: string, name: string): { id: { S: string } } {
  return { id: { S: `${type} ${name}` } };
}
