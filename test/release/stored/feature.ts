/** What a release stores of one feature, and how today's code must go on from there. */
import type { Holdfast } from '../../../lib/index.ts';
import type { Library } from '../../mutation/load.ts';
import type { ProcessOptions } from '../../support/stage/simulated-process.ts';

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
/** The name of Holdfast's table on a stage. */
export const TABLE = 'memory';
/** The application's own tables. */
export const TABLES = { orders: ['id'] } as const;

export interface Instance {
  readonly holdfast: Holdfast;
  /** Ends the process at once, as SIGKILL does. */
  die(): void;
}

/** A table in virtual time, and the release that runs on it. */
export interface Scene {
  readonly library: Library;
  readonly start: (label: string, options?: ProcessOptions) => Instance;
  readonly sleep: (durationMs: number) => Promise<void>;
  readonly now: () => number;
}

export interface Writer extends Scene {
  /** Waits until a second before the dump. A hold that is taken then has no session yet. */
  readonly awaitLastSecond: () => Promise<void>;
  /** Lets a process lose all requests and responses for a while. */
  readonly isolate: (instance: Instance, durationMs: number) => Promise<void>;
}

export interface Reader extends Scene {
  /** An instance in a new process. */
  readonly holdfast: Holdfast;
  /** True if the release's processes have only just been killed, so that their leases still last. */
  readonly isFresh: boolean;
  /** The number of the candidate that wrote the dump, and `Infinity` for any later release. */
  readonly candidate: number;
}

export interface Feature<Answers = unknown> {
  /** How long before the dump `write` begins. @default two minutes */
  readonly leadMs?: number;
  /** Runs on the release. What it leaves running is killed. It returns JSON. */
  write(writer: Writer): Promise<Answers>;
  /** Runs on today's code: reads all that `write` has stored, and continues the work. */
  open(reader: Reader, answers: Answers): Promise<void>;
}

/** Infers the answers of `open` from `write`. */
export function feature<Answers>(definition: Feature<Answers>): Feature<Answers> {
  return definition;
}

/** Work that is still running at the dump. */
export function hang(): Promise<never> {
  return new Promise(() => {});
}

/** Returns the context of a Lambda invocation. */
export function contextOf(functionName: string) {
  return { functionName, getRemainingTimeInMillis: () => 30_000 };
}

/** Runs work in an invocation of a new environment of a Lambda function. */
export function invoke<Result>(
  { start }: Scene,
  functionName: string,
  work: (holdfast: Holdfast) => Promise<Result>,
): Promise<Result> {
  const { holdfast } = start(functionName, { mode: 'lambda' });
  return holdfast.handler(() => work(holdfast))({}, contextOf(functionName));
}

export function fail(): never {
  throw new RangeError('the bank is down');
}

/** Returns `returned`, or the code of the call's error. */
export function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'returned',
    (error) => error.code ?? `${error}`,
  );
}
