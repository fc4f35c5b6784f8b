import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { onTestFinished } from 'vitest';

/** Contents by path. An object is written as JSON. */
export type Files = Readonly<Record<string, string | object>>;

/**
 * Makes a user's project for the rest of the test, and returns its folder.
 *
 * @param packages of this repository, which the project has installed too
 */
export function makeProject(files: Files, packages: readonly string[] = []): string {
  // These characters break code that confuses a path with a URL.
  const prefix = join(tmpdir(), 'holdfast café #1 50% ');
  // Resolves the link in the temporary folder of macOS, and short names on Windows.
  const folder = realpathSync.native(mkdtempSync(prefix));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  mkdirSync(join(folder, 'node_modules'));
  for (const name of packages) {
    symlinkSync(resolve('node_modules', name), join(folder, 'node_modules', name), 'junction');
  }
  for (const [name, content] of Object.entries(files)) {
    const path = join(folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
  }
  return folder;
}
