import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';

/**
 * A path that programs can import. Each has an API page.
 *
 * @typedef {object} Import
 * @property {string} name such as `holdfast/config`
 * @property {string} source its file, such as `lib/config/index.ts`
 * @property {[string, ...string[]]} mainExports the first is the symbol that its page opens with
 * @property {string} usedFor Markdown, with links from the site's root
 */

/** The repository's folder. */
export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

const PAGE = 'docs/reference/entry-points.md';

/** @returns {Import[]} in the order of the manual's page of entry points */
export function listImports() {
  const { exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const page = readFileSync(join(ROOT, PAGE), 'utf8');
  const rows = page.matchAll(/^\| `(holdfast[\w/-]*)` \|([^|]+)\|([^|]+)\|/gm);
  return Array.from(rows, ([, name = '', names = '', usedFor = '']) => {
    const [main, ...others] = names.match(/\w+/g) ?? [];
    if (main === undefined) throw new Error(`${PAGE} names no export of ${name}.`);
    const { types } = exports[name.replace('holdfast', '.')];
    const source = types.replace('./dist/', '').replace('.d.ts', '.ts');
    return { name, source, mainExports: [main, ...others], usedFor: withRootLinks(usedFor.trim()) };
  });
}

/** @param {string} markdown of the page of entry points */
function withRootLinks(markdown) {
  const folder = posix.relative('docs', posix.dirname(PAGE));
  return markdown.replace(/(?<=\]\()[^)]+/g, (target) => posix.join('/', folder, target));
}
