/**
 * Builds the page of `npx holdfast console`, with Preact inside:
 *
 *   node scripts/build-page.mjs dist/console
 */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { build } from 'esbuild';

const ROOT = dirname(import.meta.dirname);
const SOURCES = resolve(ROOT, 'tools/console/page');

/**
 * @param {string} folder for the files, relative to the repository
 * @returns {Promise<void>}
 */
export async function buildPage(folder) {
  const output = resolve(ROOT, folder);
  const { outputFiles } = await build({
    absWorkingDir: SOURCES,
    entryPoints: ['page.tsx', 'page.css'],
    outdir: output,
    bundle: true,
    minify: true,
    target: ['chrome120', 'firefox121', 'safari17'],
    format: 'esm',
    write: false,
    logLevel: 'warning',
  });
  const copied = ['index.html', 'icon.svg'].map((name) => ({
    path: resolve(output, name),
    contents: readFileSync(resolve(SOURCES, name)),
  }));
  mkdirSync(output, { recursive: true });
  for (const { path, contents } of [...outputFiles, ...copied]) {
    // Written aside and renamed: another process may be reading it at this moment.
    const partialPath = `${path}.${process.pid}`;
    writeFileSync(partialPath, contents);
    renameSync(partialPath, path);
  }
}

if (import.meta.main) await buildPage(process.argv[2] ?? 'dist/console');
