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

/** Bundles a function with the package in `folder`, by default as the README does. */
export async function bundleFunction(
  source: string,
  folder: string,
  format: 'cjs' | 'esm' = 'cjs',
): Promise<string> {
  const extension = format === 'esm' ? 'mjs' : 'cjs';
  const outfile = resolve(OUTPUT, `${basename(source, '.ts')}-${basename(folder)}.${extension}`);
  const contents = readFileSync(source, 'utf8');
  await build({
    // Within a package, its own name leads to its exports.
    stdin: { contents, loader: 'ts', resolveDir: folder },
    absWorkingDir: folder,
    tsconfigRaw: {},
    outfile,
    bundle: true,
    platform: 'node',
    format,
    external: ['@aws-sdk/*'],
  });
  return outfile;
}

/** Runs a program with the environment of a function, and returns what it prints. */
export async function runAsFunction(
  command: readonly string[],
  settings: Readonly<Record<string, string>>,
): Promise<string> {
  const env = {
    AWS_LAMBDA_FUNCTION_NAME: 'first-lock',
    AWS_REGION: 'eu-west-1',
    AWS_ACCESS_KEY_ID: 'bench',
    AWS_SECRET_ACCESS_KEY: 'bench',
    AWS_SESSION_TOKEN: 'bench',
    AWS_EC2_METADATA_DISABLED: 'true',
    ...settings,
  };
  const { stdout } = await runOrThrow(process.execPath, command, { env });
  return stdout;
}
