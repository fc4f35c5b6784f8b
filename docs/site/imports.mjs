import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/**
 * A path that programs can import. Each has an API page.
 *
 * @typedef {object} Import
 * @property {string} name such as `holdfast/config`
 * @property {string} source its file, such as `lib/config/index.ts`
 * @property {[string, ...string[]]} mainExports the first is the symbol that its page opens with
 * @property {string} usedFor Markdown, with links that start from `docs/`
 */

/** The repository's folder. */
export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** @returns {Import[]} in the order of the manual's page of entry points */
export function listImports() {
  const { exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const page = readFileSync(join(ROOT, 'docs/entry-points.md'), 'utf8');
  const rows = page.matchAll(/^\| `(holdfast[\w/-]*)` \|([^|]+)\|([^|]+)\|/gm);
  return Array.from(rows, ([, name = '', names = '', usedFor = '']) => {
    const [main, ...others] = names.match(/\w+/g) ?? [];
    if (main === undefined) throw new Error(`docs/entry-points.md names no export of ${name}.`);
    const { types } = exports[name.replace('holdfast', '.')];
    const source = types.replace('./dist/', '').replace('.d.ts', '.ts');
    return { name, source, mainExports: [main, ...others], usedFor: usedFor.trim() };
  });
}
