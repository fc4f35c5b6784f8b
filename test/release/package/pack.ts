import { copyFileSync, cpSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runOrThrow } from '../../support/system/processes.ts';

/** Files and folders that the package contains as they are, without a build. */
const PAPERS = [
  ...['LICENSE', 'NOTICE', 'llms.txt', 'README.md', 'CHANGELOG.md'],
  ...['docs', 'examples/recipes', 'examples/serverless', 'templates'],
];

/** What running the example leaves in its folder, and the package must not contain. */
const LEFTOVERS = ['node_modules/a/package.json', 'cdk.out/tree.json', 'package-lock.json'];

/** Packs a built `dist` with today's papers, as npm would publish them, into the file `tarball`. */
export async function pack(dist: string, tarball: string): Promise<void> {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'holdfast-stage-'));
  const stage = temporary.path;
  cpSync(dist, join(stage, 'dist'), { recursive: true });
  // The site's own packages take 150 MB.
  const filter = (path: string) => !path.endsWith('node_modules');
  for (const file of PAPERS) cpSync(file, join(stage, file), { recursive: true, filter });
  for (const file of LEFTOVERS) cpSync('package.json', join(stage, 'examples/serverless', file));
  // Without its scripts, the package isn't built again.
  const { scripts: _, ...manifest } = JSON.parse(readFileSync('package.json', 'utf8'));
  writeFileSync(join(stage, 'package.json'), JSON.stringify(manifest));
  // Prints only the file's name. With `--json`, npm 11 prints an array, and npm 12 an object.
  const { stdout } = await runOrThrow('npm', ['pack', '--silent'], { cwd: stage });
  copyFileSync(join(stage, stdout.trim()), tarball);
}
