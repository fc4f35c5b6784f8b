import type { WaitOptions } from '../../../lib/core/util/option-checks.ts';
import type { Dice } from './dice.ts';
import type { Period } from './history.ts';
import type { Load, LoadLimits } from './load.ts';
import type { Process, World } from './world.ts';

/** A request or a message. */
export interface Arrival {
  readonly id: string;
  readonly key: string;
  /** True for a writer among readers, or a caller that needs many permits. */
  readonly isLarge: boolean;
}

/** Serves one arrival. `killedAtMs` is the deadline of its invocation, or infinite in a service. */
export type Serve = (
  arrival: Arrival,
  options: WaitOptions,
  killedAtMs: number,
) => Promise<unknown>;

/** What a program draws for itself. The run heeds these fields, and a program can add its own. */
export interface Settings {
  /** Number of different keys among the arrivals. @default 1 */
  readonly keys?: number;
  /** Share of large arrivals. @default 0 */
  readonly largeShare?: number;
  /** Number of calls of `change`. @default 0 */
  readonly changes?: number;
}

/** A program in one world. */
export interface Deployment {
  /** The code outside the handler, which each process runs at its first arrival. */
  start(process: Process): Serve;
  /** True if the handler begins its own invocations, so `holdfast.handler` must not wrap it. */
  readonly isUnwrapped?: boolean;
  /** Changes what the processes read. */
  change?(): Promise<unknown>;
  /** Counts what shows only when all calls have ended. */
  finish?(): Promise<void> | void;
}

/** What a program meets: its callers, and the bad periods of its table. */
export interface Circumstances {
  readonly load: Load;
  readonly history: readonly Period[];
}

/** An ordinary use of one feature. It counts its own wrong results in the world's tally. */
export interface Program<Own extends object = Settings> extends LoadLimits {
  /** Changes the drawn load and history, to reach a mechanism that chance alone rarely meets. */
  aim?(dice: Dice, drawn: Circumstances): Circumstances;
  draw(dice: Dice, load: Load): Own;
  deploy(world: World, settings: Own, load: Load): Deployment | Promise<Deployment>;
}

/** Infers the type of a program's settings from its `draw`. */
export function program<Own extends object>(definition: Program<Own>): Program {
  return definition;
}

export const CROWD = { share: 0.12, callsMax: 200, gapMinMs: 10 };

/** Draws the time of a caller's own work, which fits into an invocation. */
export function drawWorkMs(dice: Dice, { lambdaMs = Infinity }: Load): number {
  return dice.logUniform(1, Math.min(30_000, 0.6 * lambdaMs));
}
