import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';

/** Contents of the page's files by file name. */
export type PageFiles = ReadonlyMap<string, Uint8Array>;

const NAMES = ['index.html', 'icon.svg', 'page.css', 'page.js'];

/** Reads the page from the package. In a clone of the repository, builds it first. */
export async function readPageFiles(): Promise<PageFiles> {
  const root = rootAbove(import.meta.dirname);
  const script = join(root, 'scripts/build-page.mjs');
  const isClone = existsSync(script);
  if (isClone) await promisify(execFile)(process.execPath, [script, '.build/console']);
  const folder = join(root, isClone ? '.build/console' : 'dist/console');
  return new Map(NAMES.map((name) => [name, readFileSync(join(folder, name))]));
}

/** Searches upward for the package's folder, because a bundler may have moved this code. */
function rootAbove(folder: string): string {
  return existsSync(join(folder, 'README.md')) ? folder : rootAbove(dirname(folder));
}
