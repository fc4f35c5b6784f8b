import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { build } from 'esbuild';

const ROOT = rootAbove(import.meta.dirname);

/**
 * Bundles a TypeScript entry into a runnable file below `.build/`, where Node still finds the
 * repository's packages. Those are not part of the bundle.
 *
 * @param {string} entry path of the entry, relative to the repository
 * @param {{
 *   output?: string,
 *   plugins?: import('esbuild').Plugin[],
 *   inject?: readonly string[],
 *   sourcemap?: boolean,
 * }} [options] see `bundle.d.mts`
 * @returns {Promise<string>} absolute path of the bundle
 */
export async function bundle(entry, options = {}) {
  const { plugins = [], inject = [], sourcemap = true } = options;
  const { output = entry.replace(/\.ts$/, '.mjs') } = options;
  const outputPath = join(ROOT, '.build', output);
  const { outputFiles } = await build({
    absWorkingDir: ROOT,
    entryPoints: [entry],
    outfile: outputPath,
    bundle: true,
    packages: 'external',
    platform: 'node',
    target: 'node26',
    format: 'esm',
    sourcemap: sourcemap && 'inline',
    write: false,
    logLevel: 'warning',
    plugins,
    inject: [...inject],
  });
  mkdirSync(dirname(outputPath), { recursive: true });
  // Renamed when complete, because another process may be starting the same entry.
  const partialPath = `${outputPath}.${process.pid}`;
  for (const { contents } of outputFiles) writeFileSync(partialPath, contents);
  renameSync(partialPath, outputPath);
  return outputPath;
}

/** Finds the repository's folder. This file may be part of a bundle in a deeper folder. */
function rootAbove(folder) {
  return existsSync(join(folder, 'package.json')) ? folder : rootAbove(dirname(folder));
}
