import { describeBug } from './definition.ts';
/** A deliberate bug in the library that tests must find. */
export interface Mutant {
  readonly name: string;
  /** The mistake that leads to this bug. */
  readonly realBug: string;
  /** Where to look for the text first, relative to the repository. Only a hint: code may move. */
  readonly file: string;
  /** Text to replace. Must occur exactly once in its file. */
  readonly find: string;
  readonly replace: string;
}

/** Returns the source with the bug. @throws if the text to replace does not occur exactly once */
export function plant(mutant: Mutant, path: string, source: string): string {
  const parts = source.split(mutant.find);
  if (parts.length !== 2) {
    const found = `its text occurs ${parts.length - 1} times in ${path}, expected once`;
    throw new Error(`${describeBug(mutant.name)}: ${found}`);
  }
  return parts.join(mutant.replace);
}
