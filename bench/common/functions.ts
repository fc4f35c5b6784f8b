import { copyFileSync, readFileSync, rmSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { build } from 'esbuild';
import { runOrThrow } from '../../test/support/system/processes.ts';

const OUTPUT = '.build/bench/functions';

/** Share of a core that Lambda gives to a function with 256 MB. */
export const SMALL_FUNCTION = 256 / 1_769;

/** Builds the package as it is published, because its layout changes what bundlers make of it. */
export async function buildThisRelease(): Promise<string> {
  const folder = resolve(OUTPUT, 'package');
  rmSync(folder, { recursive: true, force: true });
  await runOrThrow(process.execPath, ['scripts/build-library.mjs', join(folder, 'dist')]);
  copyFileSync('package.json', join(folder, 'package.json'));
  return folder;
}

/** Bundles a function as the README does, with the package in `folder`. */
export async function bundleFunction(source: string, folder: string): Promise<string> {
  const outfile = resolve(OUTPUT, `${basename(source, '.ts')}-${basename(folder)}.cjs`);
  const contents = readFileSync(source, 'utf8');
  await build({
    // Within a package, its own name leads to its exports.
    stdin: { contents, loader: 'ts', resolveDir: folder },
    absWorkingDir: folder,
    tsconfigRaw: {},
    outfile,
    bundle: true,
    platform: 'node',
    external: ['@aws-sdk/*'],
  });
  return outfile;
}
