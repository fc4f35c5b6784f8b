import { readFileSync } from 'node:fs';
import { transform } from 'esbuild';
import * as rateLimit from '../../../lib/api/rate-limit.ts';
import * as group from '../../../lib/group/index.ts';
import * as core from '../../../lib/index.ts';
import { codeBlocks } from '../../release/package/markdown.ts';

const ENTRIES: Readonly<Record<string, unknown>> = {
  holdfast: core,
  'holdfast/group': group,
  'holdfast/rate-limit': rateLimit,
};

/**
 * Returns a function that a page of the manual exports, running on today's sources.
 *
 * @param globals what the block sees in place of Node's own, such as `fetch`
 */
export async function loadRecipe<Recipe>(
  page: string,
  name: string,
  globals: object = {},
): Promise<Recipe> {
  const blocks = codeBlocks(readFileSync(`docs/${page}`, 'utf8'));
  const block = blocks.find(({ code }) => code.includes(`function ${name}(`));
  if (block === undefined) throw new Error(`${page} has no function ${name}`);
  const { code } = await transform(block.code, { loader: 'ts', format: 'cjs', target: 'node20' });
  const module = { exports: {} as Record<string, unknown> };
  const scope = { ...globals, module, require: (entry: string) => ENTRIES[entry] };
  new Function(...Object.keys(scope), code)(...Object.values(scope));
  return module.exports[name] as Recipe;
}
