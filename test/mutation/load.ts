import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { type Plugin, transform } from 'esbuild';
import { type BundleOptions, bundle } from '../../scripts/bundle.mjs';
import { locate } from './locate.ts';
import { ModuleGraph } from './module-graph.ts';
import { type Mutant, plant } from './mutant.ts';
import { MUTANTS, type MutantName } from './mutants.ts';
import { reportThrows } from './report-throws.ts';

/** The library as its users and tests import it, with or without a planted bug. */
export type Library = typeof import('./surface.ts');

/** A file of the library with another source. */
interface Change {
  readonly path: string;
  readonly source: string;
}

/** A copy takes 2 MB. With hundreds, a worker would spend its time collecting garbage. */
const KEPT_BUGS_MAX = 16;

const withBugs = new Map<MutantName, Promise<Library>>();
let withoutBug: Promise<Library> | undefined;
let graph: Promise<ModuleGraph> | undefined;

/**
 * Loads the library with a planted bug, or without one. Both are compiled in the same way, so the
 * bug is the only difference.
 */
export function loadLibrary(name?: MutantName): Promise<Library> {
  if (name === undefined) {
    withoutBug ??= run([]);
    return withoutBug;
  }
  const library = withBugs.get(name) ?? run(changesOf(name));
  withBugs.set(name, library);
  for (const old of [...withBugs.keys()].slice(0, -KEPT_BUGS_MAX)) withBugs.delete(old);
  return library;
}

function changesOf(name: MutantName | undefined): Change[] {
  return MUTANTS.filter((candidate) => candidate.name === name).map(changeOf);
}

/** Loads a library that no other test has used, and that therefore has emitted no warning yet. */
export function loadUnusedLibrary(): Promise<Library> {
  return run([]);
}

/** Loads the library with the source of one file replaced, and perhaps a bug in another. */
export function loadChanged(path: string, source: string, bug?: MutantName): Promise<Library> {
  return run([{ path, source }, ...changesOf(bug)]);
}

async function run(others: readonly Change[]): Promise<Library> {
  graph ??= ModuleGraph.of('test/mutation/surface.ts');
  return (await (await graph).run(others)) as Library;
}

/** Returns the file that a planted bug changes, with the bug in it. */
export function changeOf(mutant: Mutant): Change {
  const path = locate(mutant);
  return { path, source: plant(mutant, path, readFileSync(path, 'utf8')) };
}

/** Bundles a program with the library and a planted bug. Returns the path of the bundle. */
export async function bundlePlanted(
  entry: string,
  folder: string,
  name: string | undefined,
  options: Pick<BundleOptions, 'inject' | 'output'> = {},
): Promise<string> {
  const mutant = MUTANTS.find((candidate) => candidate.name === name);
  const planting = mutant && new Planting(changeOf(mutant));
  const path = await bundle(entry, {
    output: `${folder}/${name ?? 'as-it-is'}.mjs`,
    ...options,
    // There can be hundreds of bundles, and source maps are large.
    sourcemap: false,
    plugins: planting === undefined ? [] : [planting.plugin],
  });
  // If the file is not part of the bundle, the bug is missing.
  if (planting?.planted === false) {
    throw new Error(`${name}: the library has no ${planting.change.path}`);
  }
  return path;
}

/** Compiles a module so that a crash in it ends the process. */
async function exitingOnCrash(source: string): Promise<string> {
  const { code } = await transform(source, { loader: 'ts', target: 'node26' });
  const crashes = JSON.stringify(resolve('test/mutation/crashes.ts'));
  return `import { exitIfCrash } from ${crashes};\n${await reportThrows(code, 'exitIfCrash')}`;
}

class Planting {
  planted = false;
  readonly change: Change;

  constructor(change: Change) {
    this.change = change;
  }

  get plugin(): Plugin {
    const target = resolve(this.change.path);
    // Match only this file, because a callback for every file would take most of the time.
    const filter = new RegExp(`^${target.replace(/[^\w/]/g, '\\$&')}$`);
    return {
      name: 'planted-bug',
      setup: ({ onLoad }) => {
        onLoad({ filter }, async () => {
          this.planted = true;
          return { contents: await exitingOnCrash(this.change.source), loader: 'js' };
        });
      },
    };
  }
}
