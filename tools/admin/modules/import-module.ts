import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire, Module } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { systemRandom } from '../../../lib/core/util/random.ts';
import { bundleModule } from './bundle-module.ts';
import { readManifests } from './manifests.ts';
import { type Esbuild, findEsbuild, isTypeScript, needsEsbuild } from './typescript.ts';

/** The exports of a module. Those of CommonJS are its `default`. */
type Exports = Readonly<Record<string, unknown>>;

/** An `import()` that esbuild can't resolve. Node resolves it from the place of the bundle. */
const COMPUTED_IMPORT = /\bimport\((?!["'][^"']*["']\))/;

/** Imports JavaScript as Node does, and TypeScript with the project's esbuild, if it has one. */
export async function importModule(file: string): Promise<Exports> {
  if (!existsSync(file)) throw new Error('there is no such file');
  const url = pathToFileURL(file).href;
  if (!isTypeScript(file)) return import(url);
  const esbuild = findEsbuild(file);
  if (esbuild === undefined) return import(url).catch(adviseEsbuild);
  // Errors must name the lines of the source, because nobody can open the bundle.
  process.setSourceMapsEnabled(true);
  // An ES module couldn't import names from a package such as lodash, as CommonJS projects do.
  if (isCommonJs(file)) {
    // A top-level `await` needs an ES module, whose build also reports every other error.
    const code = await bundleModule(esbuild, file, 'cjs').catch(() => undefined);
    try {
      if (code !== undefined) return { default: runCommonJs(code, file) };
    } catch (error) {
      // In this format, an ES workspace doesn't get the default export of an ES package.
      return importBundle(esbuild, file).catch(() => Promise.reject(error));
    }
  }
  return importBundle(esbuild, file);
}

async function importBundle(esbuild: Esbuild, file: string): Promise<Exports> {
  const code = await bundleModule(esbuild, file, 'esm');
  // Only a computed import needs a file beside the source, which may restart a development server.
  const folder = COMPUTED_IMPORT.test(code) ? dirname(file) : tmpdir();
  // Node ignores the source map of a `data:` URL, which only serves where nothing can be written.
  const bundle = join(folder, `.holdfast-${systemRandom.id()}.mjs`);
  try {
    writeFileSync(bundle, code, { flag: 'wx', mode: 0o600 });
  } catch {
    const dataUrl = `data:text/javascript,${encodeURIComponent(code)}`;
    return import(dataUrl);
  }
  return import(pathToFileURL(bundle).href).finally(() => rmSync(bundle, { force: true }));
}

function isCommonJs(file: string): boolean {
  if (/\.[cm]ts$/.test(file)) return file.endsWith('.cts');
  const [nearest] = readManifests(dirname(file));
  return nearest?.fields?.type !== 'module';
}

/** Runs the code as Node's own loader does, because `node:vm` would ignore its source map. */
function runCommonJs(code: string, file: string): unknown {
  const loaded = Object.assign(new Module(file), {
    filename: file,
    paths: createRequire(file).resolve.paths('package'),
  });
  (loaded as unknown as { _compile(code: string, file: string): void })._compile(code, file);
  return loaded.exports;
}

function adviseEsbuild(cause: Error): never {
  if (!needsEsbuild(cause)) throw cause;
  throw new Error(`${cause.message}. For TypeScript, run: npm install --save-dev esbuild`);
}
