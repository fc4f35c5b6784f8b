/**
 * Copies the version of package.json into the library, and into the tarball's name in the manual.
 * `npm version` runs it before it commits. The script `version` must add each file that it changes.
 */
import { readFileSync, writeFileSync } from 'node:fs';

const PATH = 'lib/core/util/copies.ts';
const DECLARATION = /^export const VERSION = '.*';$/m;
/** These pages can't write `*`: Windows doesn't expand it, and it also matches an old tarball. */
const PAGES = [
  'README.md',
  'docs/start/install.md',
  'docs/start/cdk-app.md',
  'examples/serverless/README.md',
];
const TARBALL = /\bholdfast-\d[\w.+-]*\.tgz/g;

const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const source = readFileSync(PATH, 'utf8');
if (!DECLARATION.test(source)) throw new Error(`${PATH} does not declare VERSION.`);
writeFileSync(PATH, source.replace(DECLARATION, `export const VERSION = '${version}';`));
for (const page of PAGES) {
  writeFileSync(page, readFileSync(page, 'utf8').replace(TARBALL, `holdfast-${version}.tgz`));
}
