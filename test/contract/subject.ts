import type { WaitOptions } from '../../lib/core/util/option-checks.ts';
import type { Holdfast } from '../../lib/index.ts';
import type { Library } from '../mutation/load.ts';

/** What a process has at hand. */
export interface Context {
  readonly lib: Library;
  readonly holdfast: Holdfast;
  /** Number of callers that will call at once. */
  readonly callers: number;
  /** Stands for the program's callback. */
  readonly work: () => void;
  readonly sleep: (durationMs: number) => Promise<void>;
  /** Another process. */
  readonly other: Context;
}

/** Makes the call. Callers that must differ do so by their `number`. */
export type Start = (options: WaitOptions, number: number) => Promise<unknown>;

/** One public call, and the facts that decide which rules of the contract apply to it. */
export interface Subject {
  /** Does whatever precedes the call. */
  readonly open: (context: Context) => Start | Promise<Start>;
  /** Only of a factory: creates the object from the instance, and returns a use of that object. */
  readonly make?: (context: Pick<Context, 'lib' | 'holdfast'>) => () => unknown;
  /** Options of a wait that it accepts. */
  readonly takes?: readonly (keyof WaitOptions)[];
  /** Takes what the call needs, in another process. Returns a function that gives it back. */
  readonly occupy?: ((context: Context) => Promise<() => unknown>) | undefined;
  /** Provides what the call waits for, in another process. */
  readonly supply?: (context: Context) => unknown;
  /** Must outlast passing faults. */
  readonly isLongRunning?: boolean;
  /** Keeps trying if the table has never responded: in any case, or for all of a `timeoutMs`. */
  readonly awaitsTable?: 'always' | 'with-timeout';
  /** Reports failures and timeouts in its result, or just ends, instead of throwing. */
  readonly neverThrows?: boolean;
  /** Takes a hold. Only needed for a subject that the rules don't know by its name. */
  readonly takesHold?: boolean;
  /** Is refused in Lambda. */
  readonly needsService?: boolean;
  /** What it does after its signal: finds out if its write was applied, or releases its holds. */
  readonly ending?: 'settles' | 'releases' | 'leaves or releases';
}

export const BOTH = ['timeoutMs', 'signal'] as const;
export const SIGNAL = ['signal'] as const;

/** A call that needs no preparation. */
export function direct(
  call: (context: Context, options: WaitOptions, number: number) => Promise<unknown>,
  facts: Omit<Subject, 'open'> = {},
): Subject {
  return { ...facts, open: (context) => (options, number) => call(context, options, number) };
}

/** A call on an object that all callers share. */
export function on<Target>(
  open: (context: Context) => Target,
  call: (target: Awaited<Target>, options: WaitOptions, number: number) => Promise<unknown>,
  facts: Omit<Subject, 'open'> = {},
): Subject {
  return {
    ...facts,
    open: async (context) => {
      const target = await open(context);
      return (options, number) => call(target, options, number);
    },
  };
}

/** A call that uses its object up, so that each caller needs its own. */
export function onEach<Target>(
  open: (context: Context, number: number) => Promise<Target>,
  call: (target: Target, context: Context, options: WaitOptions) => Promise<unknown>,
  facts: Omit<Subject, 'open'> = {},
): Subject {
  return {
    ...facts,
    open: async (context) => {
      const opening = Array.from({ length: context.callers }, (_, at) => open(context, at));
      const targets = await Promise.all(opening);
      return (options, number) => call(targets[number] as Target, context, options);
    },
  };
}

/** Iterates until an event is wanted. Returns false if the iteration ends before. */
export async function until<Event>(
  events: AsyncIterable<Event>,
  isWanted: (event: Event) => unknown,
): Promise<boolean> {
  for await (const event of events) if (isWanted(event)) return true;
  return false;
}
