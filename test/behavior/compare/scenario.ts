/** A program, its load, and its table's history, all drawn from the scenario's id. */
import { Dice } from './dice.ts';
import { drawHistory, type Period } from './history.ts';
import { drawLoad, type Load } from './load.ts';
import type { Settings } from './program.ts';
import { BACKGROUND } from './programs/background.ts';
import { EFFECTS } from './programs/effects.ts';
import { HOLDS } from './programs/holds.ts';
import { LIMITS } from './programs/limits.ts';
import { READERS } from './programs/readers.ts';

export const PROGRAMS = { ...HOLDS, ...EFFECTS, ...LIMITS, ...READERS, ...BACKGROUND };

export type ProgramName = keyof typeof PROGRAMS;

export const PROGRAM_NAMES = Object.keys(PROGRAMS) as readonly ProgramName[];

export interface Scenario {
  /** The program, the seed, and a number: `once/1/17`. A new program changes no other scenario. */
  readonly id: string;
  readonly program: ProgramName;
  readonly load: Load;
  readonly settings: Settings;
  readonly history: readonly Period[];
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
  const load = drawLoad(dice, PROGRAMS[program]);
  const history = drawHistory(dice, load);
  return { id, program, load, history, settings: PROGRAMS[program].draw(dice, load) };
}
