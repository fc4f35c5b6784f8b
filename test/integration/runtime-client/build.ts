import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { type BuildOptions, build, transform } from 'esbuild';
import { codeBlocks } from '../../release/package/markdown.ts';

const INSTALLED = resolve('.build/lambda-runtime');
export const NODE = join(INSTALLED, 'node/bin/node');
export const MODULES = join(INSTALLED, 'node_modules');
export const TASKS = join(INSTALLED, 'tasks');

const run = promisify(execFile);

/** Builds the package, and puts it where the functions find it. */
export async function installLibrary(): Promise<void> {
  const library = join(MODULES, 'holdfast');
  for (const folder of [library, TASKS]) {
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
  }
  copyFileSync('package.json', join(library, 'package.json'));
  await run(process.execPath, ['scripts/build-library.mjs', join(library, 'dist')]);
}

export function readHandler(name: string): string {
  return readFileSync(`test/integration/runtime-client/handlers/${name}.ts`, 'utf8');
}

/** Returns the first program under a heading of the manual's page on frameworks. */
export function readRecipe(heading: string): string {
  const section = readFileSync('docs/extras/frameworks.md', 'utf8').split(`\n### ${heading}`)[1];
  const [block] = codeBlocks(section ?? '');
  if (block === undefined)
    throw new Error(`docs/extras/frameworks.md has no recipe for ${heading}`);
  return block.code;
}

/** Bundles a program into `file`, with the SDK inside. The extension decides the format. */
export async function bundle(file: string, contents: string, options: BuildOptions = {}) {
  await build({
    stdin: { contents, loader: 'ts', resolveDir: TASKS },
    outfile: join(TASKS, file),
    format: file.endsWith('.mjs') ? 'esm' : 'cjs',
    bundle: true,
    platform: 'node',
    // Otherwise the repository's paths would lead to the library's source.
    tsconfigRaw: {},
    logLevel: 'error',
    ...options,
  });
  return join(TASKS, file);
}

/** Makes a production build of an app with one route, and returns the arguments that serve it. */
export async function buildNextApp(route: string, variables: NodeJS.ProcessEnv) {
  const app = join(TASKS, 'next');
  const folder = join(app, 'app/albums/[id]/resize');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'route.js'), (await transform(route, { loader: 'ts' })).code);
  writeFileSync(join(app, 'jsconfig.json'), '{}');
  // The SDK is in the repository's own node_modules.
  const config = { turbopack: { root: resolve('.') } };
  writeFileSync(join(app, 'next.config.mjs'), `export default ${JSON.stringify(config)};`);
  const next = join(MODULES, 'next/dist/bin/next');
  await run(NODE, [next, 'build', app], { env: { ...variables, HOLDFAST_TABLE: undefined } });
  return [next, 'start', app, '--hostname', '127.0.0.1'];
}
