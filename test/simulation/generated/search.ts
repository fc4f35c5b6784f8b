import type { Arbitrary } from 'fast-check';
import * as fc from 'fast-check';
import type { Library } from '../../mutation/load.ts';
import { checkProperty } from '../../support/runner/check-property.ts';
import { addAll } from '../simulator/tally.ts';
import { carelessPrograms } from './generate.ts';
import { carefulPrograms } from './generate-careful.ts';
import { print } from './print.ts';
import type { Program } from './program.ts';
import { runProgram } from './run.ts';
import { ShrinkingPrograms } from './shrink.ts';
import { CARELESS_NAMES, type ThemeName } from './themes.ts';
import type { Check, Violation } from './verdict.ts';

export interface Search {
  readonly seed: number;
  /** Number of programs. */
  readonly count: number;
  /** @default all */
  readonly theme?: ThemeName | undefined;
  /** Heeds only this check, which an earlier violation of another would hide. @default all */
  readonly check?: Check | undefined;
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

function programsOf(theme: ThemeName | undefined): Arbitrary<Program> {
  if (theme === 'careful') return carefulPrograms();
  if (theme !== undefined) return carelessPrograms([theme]);
  return fc.oneof(
    { weight: CARELESS_NAMES.length, arbitrary: carelessPrograms(CARELESS_NAMES) },
    { weight: 1, arbitrary: carefulPrograms() },
  );
}

/** Runs the programs of a seed until one fails, and shrinks that one. */
export async function search(
  library: Library,
  { seed, count, theme, check }: Search,
): Promise<Found> {
  const arbitrary = arbitraries.get(theme) ?? new ShrinkingPrograms(programsOf(theme));
  arbitraries.set(theme, arbitrary);
  const reached = {};
  let finding: Finding | undefined;
  const property = fc.property(arbitrary, async (program) => {
    const verdict = await runProgram(library, program, check);
    const { violation } = verdict;
    if (finding === undefined) addAll(reached, verdict.reached);
    if (violation === undefined || violation.check !== (finding ?? violation).check) return true;
    const text = `${violation.check}: ${violation.message}\n\n${print(program)}`;
    finding = { ...violation, program, text };
    return false;
  });
  const { failed, numRuns, errorInstance } = await checkProperty(property, {
    seed,
    numRuns: count,
  });
  if (failed && finding === undefined) throw errorInstance;
  return { programs: numRuns, reached, finding };
}
