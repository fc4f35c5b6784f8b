/** A program, its load, and its table's history, all drawn from the scenario's id. */
import { Dice } from './dice.ts';
import { drawHistory } from './history.ts';
import { drawLoad } from './load.ts';
import type { Circumstances, Settings } from './program.ts';
import { ADAPTERS } from './programs/adapters.ts';
import { AIMED } from './programs/aimed.ts';
import { BACKGROUND } from './programs/background.ts';
import { BUSY } from './programs/busy.ts';
import { CLAIMS } from './programs/claims.ts';
import { DEPLOYS } from './programs/deploys.ts';
import { EFFECTS } from './programs/effects.ts';
import { HANGS } from './programs/hangs.ts';
import { HOLDS } from './programs/holds.ts';
import { LIMITS } from './programs/limits.ts';
import { MEETINGS } from './programs/meetings.ts';
import { OPERATIONS } from './programs/operations.ts';
import { READERS } from './programs/readers.ts';
import { REPAIRS } from './programs/repairs.ts';
import { RETRIES } from './programs/retries.ts';
import { WATCHERS } from './programs/watchers.ts';
import { WRITERS } from './programs/writers.ts';

export const PROGRAMS = {
  ...HOLDS,
  ...CLAIMS,
  ...EFFECTS,
  ...LIMITS,
  ...READERS,
  ...WRITERS,
  ...WATCHERS,
  ...MEETINGS,
  ...BACKGROUND,
  ...DEPLOYS,
  ...OPERATIONS,
  ...ADAPTERS,
  ...AIMED,
  ...BUSY,
  ...HANGS,
  ...RETRIES,
  ...REPAIRS,
};

export type ProgramName = keyof typeof PROGRAMS;

export const PROGRAM_NAMES = Object.keys(PROGRAMS) as readonly ProgramName[];

export interface Scenario extends Circumstances {
  /** The program, the seed, and a number: `once/1/17`. A new program changes no other scenario. */
  readonly id: string;
  readonly program: ProgramName;
  readonly settings: Settings;
}

/** Returns the ids of the first scenarios of a seed. The programs take turns. */
export function scenarioIds(
  seed: number | string,
  count: number,
  programs: readonly string[] = PROGRAM_NAMES,
): string[] {
  return Array.from({ length: count }, (_, index) =>
    [programs[index % programs.length], seed, Math.floor(index / programs.length)].join('/'),
  );
}

export function programOf(id: string): ProgramName | undefined {
  return PROGRAM_NAMES.find((name) => id.startsWith(`${name}/`));
}

export function drawScenario(id: string): Scenario {
  const program = programOf(id);
  if (program === undefined) throw new RangeError(`the scenario ${id} names no program`);
  const dice = new Dice(id);
  const usual = drawLoad(dice, PROGRAMS[program]);
  const drawn = { load: usual, history: drawHistory(dice, usual) };
  const { load, history } = PROGRAMS[program].aim?.(dice, drawn) ?? drawn;
  return { id, program, load, history, settings: PROGRAMS[program].draw(dice, load) };
}
