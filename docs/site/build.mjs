/**
 * Builds the manual as a site, with the API pages from the doc comments: `npm run docs`. With `dev`
 * it is served while you write, with `preview` as it was built. `npm run docs -- build --base /x/`
 * builds it for an address below that path. Its tools are installed here when they are missing, so
 * that nobody else has to wait for them.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { writeOutsidePages } from './outside-pages.mjs';

const [command = 'build', ...options] = process.argv.slice(2);
const site = fileURLToPath(new URL('.', import.meta.url));
const { dependencies } = JSON.parse(readFileSync(`${site}package.json`, 'utf8'));

if (!Object.keys(dependencies).every((name) => existsSync(`${site}node_modules/${name}`))) {
  execFileSync('npm', ['ci'], { cwd: site, stdio: 'inherit', shell: process.platform === 'win32' });
}
if (command === 'build') {
  const { checkDiagrams } = await import('./checks/diagrams.mjs');
  await checkDiagrams();
}
if (command !== 'preview') {
  const { writeApi } = await import('./api/write.mjs');
  await writeApi();
  writeOutsidePages();
}
const vitepress = `${site}node_modules/vitepress/bin/vitepress.js`;
execFileSync(process.execPath, [vitepress, command, site, ...options], { stdio: 'inherit' });
if (command === 'build') {
  const { values } = parseArgs({ options: { base: { type: 'string' } }, strict: false });
  const { checkSite } = await import('./checks/site.mjs');
  await checkSite(`${site}../../.build/site`, String(values.base ?? '/'));
}
