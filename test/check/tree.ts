/** What the choice of tests knows about the repository. It is read anew for each run. */
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { parseSync } from 'rolldown/utils';
import { locate } from '../mutation/locate.ts';
import type { Mutant } from '../mutation/mutant.ts';
import { MUTANTS } from '../mutation/mutants.ts';
import { listPrograms } from '../release/source-rules/source.ts';

export interface Tree {
  readonly programs: readonly Program[];
  readonly bugs: readonly Bug[];
}

export interface Program {
  readonly path: string;
  /** Files whose values it imports. The compiler checks what it does with their types. */
  readonly imports: ReadonlySet<string>;
  /** Files whose values it only exports again. */
  readonly reexports: ReadonlySet<string>;
  /** Its strings that could be a path or the name of a bug, and templates up to their first `$`. */
  readonly strings: ReadonlySet<string>;
}

export interface Bug {
  readonly name: string;
  /** The file that has the bug's text, or `undefined` if a change has altered that text. */
  readonly path: string | undefined;
}

export function readTree(): Tree {
  return {
    programs: listPrograms().map((path) => parseProgram(path, readFileSync(path, 'utf8'))),
    bugs: MUTANTS.map((mutant) => ({ name: mutant.name, path: locateIfAny(mutant) })),
  };
}

export function parseProgram(path: string, text: string): Program {
  const { staticImports, staticExports, dynamicImports } = parseSync(path, text).module;
  const imported = staticImports
    .filter(({ entries }) => entries.length === 0 || entries.some(({ isType }) => !isType))
    .map(({ moduleRequest }) => moduleRequest.value);
  const loaded = dynamicImports.map(({ moduleRequest: { start, end } }) =>
    text.slice(start + 1, end - 1),
  );
  const exported = staticExports
    .flatMap(({ entries }) => entries)
    .flatMap(({ moduleRequest, isType }) => (isType ? [] : (moduleRequest?.value ?? [])));
  const filesOf = (specifiers: readonly string[]) =>
    new Set(
      specifiers
        .filter((specifier) => specifier.startsWith('.'))
        .map((specifier) => posix.join(posix.dirname(path), specifier)),
    );
  return {
    path,
    imports: filesOf([...imported, ...loaded]),
    reexports: filesOf(exported),
    strings: new Set(text.match(/(?<=['"])[\w./-]+(?=['"])|(?<=`)[\w./-]+\$(?=\{)/g)),
  };
}

function locateIfAny(mutant: Mutant): string | undefined {
  try {
    return locate(mutant);
  } catch {
    // `mutants.test.ts` reports this fault, and is chosen for every change of a program.
    return undefined;
  }
}
