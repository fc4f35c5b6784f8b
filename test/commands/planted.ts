import { MUTANTS, type MutantName } from '../mutation/mutants.ts';
import { refuse } from './program.ts';

/** Returns the value of `--planted` as the name of a bug, or refuses it. */
export function plantedBug(given: string | undefined): MutantName | undefined {
  if (given === undefined) return undefined;
  const found = MUTANTS.find(({ name }) => name === given);
  return found?.name ?? refuse(`test/mutation/mutants has no bug '${given}'.`);
}
