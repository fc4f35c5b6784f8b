/** Programs as plain data, so that they can be generated, run, shrunk and printed. */

/** A fleet of services and functions that share one table. */
export interface Program {
  readonly actors: readonly Actor[];
  /** True if it follows the manual on a healthy table, so that it must not wait or be warned. */
  readonly isCareful?: boolean;
}

/** A service, or a function with all its environments. */
export interface Actor {
  readonly platform: Platform;
  /** Of all its holds and members, which therefore share a heartbeat. */
  readonly leaseMs: number | undefined;
  /** Every fault of the network strikes some of its requests. */
  readonly isFlaky: boolean;
  /** Requests to a service, or invocations of a function. */
  readonly tasks: readonly Task[];
}

export interface Task {
  readonly atMs: number;
  readonly body: Body;
}

export type Platform = { readonly kind: 'service' } | FunctionPlatform;

export interface FunctionPlatform {
  readonly kind: 'function';
  readonly variant: (typeof VARIANTS)[number];
  /** Uses `holdfast.handler`, and otherwise `beginInvocation`. */
  readonly isWrapped: boolean;
  readonly timeoutMs: number;
  /** Time for which the code runs on after its deadline. */
  readonly killLateMs: number;
}

export const VARIANTS = ['plain', 'clock-stops', 'snapshot', 'overlapping'] as const;

/** `permit` is one of a semaphore's three, and `permits` are two. */
export type Resource =
  'a' | 'b' | 'a+b' | 'read' | 'write' | 'permit' | 'permits' | 'slot' | 'leader';

/** Ends a wait. */
export interface Limit {
  readonly by: 'timeoutMs' | 'signal';
  readonly ms: number;
}

export type Body = readonly Step[];

/** Steps that need a hold, a member or a schedule use the innermost one, or else do nothing. */
export type Step = Control | Habit | HoldStep | JobStep | MemberStep | Transact | Fault;

export type Control =
  | {
      readonly kind: 'work';
      readonly ms: number;
      readonly onAbort: 'ignores' | 'returns' | 'throws';
    }
  | { readonly kind: 'throw' }
  | { readonly kind: 'return' }
  | { readonly kind: 'catch'; readonly body: Body }
  | { readonly kind: 'close'; readonly isAwaited: boolean }
  /** `detach` omits the `await`, and `batch` runs its body twice at once. */
  | { readonly kind: 'detach' | 'enqueue' | 'batch'; readonly body: Body }
  | { readonly kind: 'all' | 'race' | 'allSettled'; readonly branches: readonly Body[] };

/** What services and handlers do besides awaiting their work. Only careful programs have these steps. */
export type Habit =
  /** Emits an event, whose listener runs the body. */
  | { readonly kind: 'emit'; readonly body: Body }
  /** Races optional work against a timer. */
  | { readonly kind: 'timebox'; readonly ms: number; readonly throws: boolean; readonly body: Body }
  | Poll
  | ReadStep;

export const READS = ['resolve', 'get', 'valueFor', 'history', 'view', 'leader', 'items'] as const;

/** Starts a read, runs the body, and awaits the read unless the body returns or throws. */
export interface ReadStep {
  /** `memoize` keeps the promise for later invocations, and `refresh` never awaits it. */
  readonly kind: 'prefetch' | 'memoize' | 'refresh';
  readonly read: (typeof READS)[number];
  readonly timeoutMs: number | undefined;
  readonly body: Body;
}

/** Runs the body under a hold {@link ROUNDS} times, with a pause of `ms`. */
export interface Poll {
  readonly kind: 'poll';
  readonly resource: Resource;
  readonly ms: number;
  readonly body: Body;
}

export const ROUNDS = 16;

export type HoldStep =
  | Using
  | Acquire
  | { readonly kind: 'upgrade' | 'downgrade'; readonly body: Body }
  | { readonly kind: 'export' | 'releaseExport' }
  | { readonly kind: 'adopt'; readonly isRepeatable: boolean; readonly body: Body }
  /** Acquires a lock that nobody else wants, and still has it during the last checks. */
  | { readonly kind: 'keep' }
  /** An operator ends the first holder. */
  | { readonly kind: 'end'; readonly resource: Resource; readonly isImmediate: boolean };

/** For the leader, `lead`. */
export interface Using {
  readonly kind: 'using';
  readonly resource: Resource;
  readonly isReentrant: boolean;
  readonly limit: Limit | undefined;
  readonly body: Body;
}

export interface Acquire {
  readonly kind: 'acquire';
  readonly resource: Resource;
  readonly isTry: boolean;
  readonly isForgotten: boolean;
  readonly limit: Limit | undefined;
  readonly body: Body;
}

export type JobStep = Once | Schedule | { readonly kind: 'stop'; readonly isAwaited: boolean };

export interface Once {
  readonly kind: 'once';
  readonly key: keyof typeof KEEP_MS;
  readonly limit: Limit | undefined;
  readonly body: Body;
}

export const KEEP_MS = { lasting: 86_400_000, brief: 5_000 } as const;

/** Starts the schedule, and stops it after `ms`. */
export interface Schedule {
  readonly kind: 'schedule';
  readonly overlap: boolean;
  readonly ms: number;
  readonly body: Body;
}

export const CRON = '*/5 * * * * *';

export type MemberStep =
  | Join
  | { readonly kind: 'update'; readonly limit: Limit | undefined }
  | { readonly kind: 'leave'; readonly isAwaited: boolean };

/** Joins the group, runs the body, and leaves unless the member `stays`. */
export interface Join {
  readonly kind: 'join';
  /** All such members have one id, so they replace each other. */
  readonly hasFixedId: boolean;
  readonly stays: boolean;
  readonly limit: Limit | undefined;
  readonly body: Body;
}

export const GROUP = 'servers';

export interface Transact {
  readonly kind: 'transact';
  /** Passes the signal of the innermost hold. */
  readonly hasSignal: boolean;
  readonly operations: readonly Operation[];
}

export const OPERATIONS = [
  'put',
  'insert',
  'get-then-put',
  'for-each',
  'true-check',
  'false-check',
  'claim',
  'next',
  'guard',
  'release',
  'release-if-empty',
  'sleep',
  'throw',
] as const;

export interface Operation {
  readonly call: (typeof OPERATIONS)[number];
  readonly isAwaited: boolean;
}

/** Strikes the actor `afterMs` after it first gets here. A kill has no duration. */
export interface Fault {
  readonly kind: 'fault';
  readonly fault: 'outage' | 'lost-responses' | 'late-copies' | 'pause' | 'kill' | 'clock-jump';
  readonly afterMs: number;
  /** Its duration, or how far the wall clock jumps ahead. */
  readonly ms: number;
}

export const PERMITS = 3;
export const SLOTS = 2;
export const EXPORT_LEASE_MS = 4_000;

/** Label of an actor's processes. */
export function labelAt(index: number): string {
  return `p${index + 1}`;
}
