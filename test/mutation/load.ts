import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Plugin } from 'esbuild';
import { type BundleOptions, bundle } from '../../scripts/bundle.mjs';
import { loadedBugs } from './coverage.ts';
import { ModuleGraph } from './module-graph.ts';
import { type Mutant, plant } from './mutant.ts';
import { MUTANTS, type MutantName } from './mutants.ts';

/** The library as its users and tests import it, with or without a planted bug. */
export type Library = typeof import('./surface.ts');

const loaded = new Map<MutantName | undefined, Promise<Library>>();
let graph: Promise<ModuleGraph> | undefined;

/**
 * Loads the library with a planted bug, or without one. Both are compiled in the same way, so the
 * bug is the only difference.
 */
export function loadLibrary(name?: MutantName): Promise<Library> {
  if (name !== undefined) loadedBugs.add(name);
  const library = loaded.get(name) ?? load(name);
  loaded.set(name, library);
  return library;
}

async function load(name: MutantName | undefined): Promise<Library> {
  const mutant = MUTANTS.find((candidate) => candidate.name === name);
  return run(mutant && { path: mutant.file, source: await planting(mutant) });
}

/** Loads a library that no other test has used, and that therefore has emitted no warning yet. */
export function loadUnusedLibrary(): Promise<Library> {
  return run();
}

/** Loads the library with the source of one file replaced. */
export function loadChanged(path: string, source: string): Promise<Library> {
  return run({ path, source });
}

async function run(other?: { readonly path: string; readonly source: string }): Promise<Library> {
  graph ??= ModuleGraph.of('test/mutation/surface.ts');
  return (await (await graph).run(other)) as Library;
}

async function planting(mutant: Mutant): Promise<string> {
  return plant(mutant, await readFile(mutant.file, 'utf8'));
}

/** Bundles a program with the library and a planted bug. Returns the path of the bundle. */
export async function bundlePlanted(
  entry: string,
  folder: string,
  name: string | undefined,
  options: Pick<BundleOptions, 'inject' | 'output'> = {},
): Promise<string> {
  const mutant = MUTANTS.find((candidate) => candidate.name === name);
  if (mutant !== undefined) loadedBugs.add(mutant.name);
  const planting = mutant && new Planting(mutant);
  const path = await bundle(entry, {
    output: `${folder}/${name ?? 'as-it-is'}.mjs`,
    ...options,
    // There can be hundreds of bundles, and source maps are large.
    sourcemap: false,
    plugins: planting === undefined ? [] : [planting.plugin],
  });
  // If the file is not part of the bundle, the bug is missing.
  if (planting?.planted === false) throw new Error(`${name}: the library has no ${mutant?.file}`);
  return path;
}

class Planting {
  planted = false;
  readonly #mutant: Mutant;

  constructor(mutant: Mutant) {
    this.#mutant = mutant;
  }

  get plugin(): Plugin {
    const target = resolve(this.#mutant.file);
    // Match only this file, because a callback for every file would take most of the time.
    const filter = new RegExp(`^${target.replace(/[^\w/]/g, '\\$&')}$`);
    return {
      name: 'planted-bug',
      setup: ({ onLoad }) => {
        onLoad({ filter }, async () => {
          const contents = await planting(this.#mutant);
          this.planted = true;
          return { contents, loader: 'ts' };
        });
      },
    };
  }
}
