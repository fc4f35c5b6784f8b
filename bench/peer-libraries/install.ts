import { cpSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runOrThrow } from '../../test/support/system/processes.ts';

/** Programs in this folder find these packages and those of the repository. */
export const PACKAGES = join(process.cwd(), '.build/bench/peer-libraries');

/** Installs the packages of `package-lock.json` in this folder, unless they are there. */
export async function installPackages(): Promise<void> {
  const files = ['package.json', 'package-lock.json'];
  const isInstalled =
    // npm writes this file last, so the installation is complete.
    existsSync(join(PACKAGES, 'node_modules/.package-lock.json')) &&
    files.every(
      (file) =>
        readFileSync(join(PACKAGES, file), 'utf8') ===
        readFileSync(`bench/peer-libraries/${file}`, 'utf8'),
    );
  if (isInstalled) return;
  mkdirSync(PACKAGES, { recursive: true });
  for (const file of files) cpSync(`bench/peer-libraries/${file}`, join(PACKAGES, file));
  const options = ['--ignore-scripts', '--no-audit', '--no-fund'];
  await runOrThrow('npm', ['ci', ...options], { cwd: PACKAGES });
}
