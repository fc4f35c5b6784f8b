import fc, { type Arbitrary } from 'fast-check';
import type { Library } from '../../mutation/load.ts';
import { addAll } from '../simulator/tally.ts';
import { programs } from './generate.ts';
import { print } from './print.ts';
import type { Program } from './program.ts';
import { runProgram } from './run.ts';
import { ShrinkingPrograms } from './shrink.ts';
import { THEMES, type ThemeName } from './themes.ts';
import type { Violation } from './verdict.ts';

export interface Search {
  readonly seed: number;
  /** Number of programs. */
  readonly count: number;
  /** @default all */
  readonly theme?: ThemeName | undefined;
}

export interface Finding extends Violation {
  /** The smallest program that fails the same check. */
  readonly program: Program;
  readonly text: string;
}

export interface Found {
  /** Programs that ran, up to the first that failed. */
  readonly programs: number;
  readonly reached: Readonly<Record<string, number>>;
  readonly finding: Finding | undefined;
}

const arbitraries = new Map<ThemeName | undefined, Arbitrary<Program>>();

/** Runs the programs of a seed until one fails, and shrinks that one. */
export async function search(library: Library, { seed, count, theme }: Search): Promise<Found> {
  const themes = theme === undefined ? (Object.keys(THEMES) as ThemeName[]) : [theme];
  const arbitrary = arbitraries.get(theme) ?? new ShrinkingPrograms(programs(themes));
  arbitraries.set(theme, arbitrary);
  const reached = {};
  let finding: Finding | undefined;
  const property = fc.asyncProperty(arbitrary, async (program) => {
    const verdict = await runProgram(library, program);
    const { violation } = verdict;
    if (finding === undefined) addAll(reached, verdict.reached);
    if (violation === undefined || violation.check !== (finding ?? violation).check) return true;
    const text = `${violation.check}: ${violation.message}\n\n${print(program)}`;
    finding = { ...violation, program, text };
    return false;
  });
  const { failed, numRuns, errorInstance } = await fc.check(property, { seed, numRuns: count });
  if (failed && finding === undefined) throw errorInstance;
  return { programs: numRuns, reached, finding };
}
