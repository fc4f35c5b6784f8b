import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DomUtils, parseDocument } from 'htmlparser2';
import { listImports } from '../imports.mjs';

const PURPOSE = '<p>Runs work in one process of a fleet.</p>';
const SIGNATURE = '<pre>function once(key: string): void</pre>';
/** Pages of an import whose main symbol is `once`. Each has one fault. */
const CONTROLS = [
  `<h1>a</h1><h2>once()</h2>${PURPOSE}${SIGNATURE}`,
  `<h1>a</h1><p>Use it for idempotency and for other things.</p><h2>once()</h2>${SIGNATURE}`,
  `<h1>a</h1>${PURPOSE}<h2>other()</h2><h2>once()</h2>${SIGNATURE}`,
  `<h1>a</h1>${PURPOSE}<h2>once()</h2><pre>function once(key): void</pre>`,
  `<h1>a</h1>${PURPOSE}<h2>once()</h2><pre>function once(given: OnceOptions): void</pre>`,
];

/** Pages whose source has a special case as its first overload, and a text of the ordinary one. */
const ORDINARY_SIGNATURES = {
  'holdfast/once': 'Promise<Value>;',
  'holdfast/transaction/function-typedTable': '(name: string | undefined)',
  'holdfast/durable': 'lock: Lock',
};

/**
 * Finds each import whose page doesn't open with its purpose and its main symbol, with the
 * symbol's types and options.
 *
 * @param {string} folder of the built site
 * @returns {string[]}
 */
export function checkOpenings(folder) {
  for (const html of CONTROLS) {
    if (problemOf(`<main>${html}</main>`, 'once') === undefined) {
      throw new Error(`The check of API pages accepts ${html}`);
    }
  }
  const read = (/** @type {string} */ page) =>
    readFileSync(join(folder, `api/${page}.html`), 'utf8');
  const openings = listImports().flatMap(({ name, mainExports: [main] }) => {
    const problem = problemOf(read(name), main);
    return problem === undefined ? [] : [`The page of ${name} ${problem}`];
  });
  const overloads = Object.entries(ORDINARY_SIGNATURES)
    .filter(([page, text]) => !firstSignature(blocksOf(read(page)))?.includes(text))
    .map(([page, text]) => `The first signature of ${page} lacks ${text}`);
  return [...openings, ...overloads];
}

/**
 * @param {string} html
 * @param {string} main
 */
function problemOf(html, main) {
  const blocks = blocksOf(html);
  const [, purpose] = blocks;
  // The line with the guides is not the module's own comment.
  if (purpose?.tag !== 'p' || purpose.text.startsWith('Use it for')) {
    return "doesn't open with its purpose. Its source needs a comment with `@module`";
  }
  const heading = blocks.find(({ tag }) => tag === 'h2')?.text;
  if (heading?.match(/\w+/)?.[0] !== main) return `doesn't open with ${main}`;
  const hasTypes = new RegExp(String.raw`^\w+ ${main}(<.*>)?\((\)|\s*\w+\??: )`, 's');
  const signature = firstSignature(blocks) ?? '';
  if (!hasTypes.test(signature)) return `lacks the types of ${main}`;
  const hasOptions = blocks.some(({ text }) => text.startsWith('Properties of '));
  if (/\w(Options|Props)\b/.test(signature) && !hasOptions) return `lacks the options of ${main}`;
  return undefined;
}

/** @param {ReturnType<typeof blocksOf>} blocks */
function firstSignature(blocks) {
  return blocks.find(({ tag, text }) => tag === 'pre' && /^(function|new) /.test(text))?.text;
}

/** @param {string} html */
function blocksOf(html) {
  const main = DomUtils.getElementsByTagName('main', parseDocument(html));
  return DomUtils.findAll(({ name }) => /^(h1|h2|p|pre)$/.test(name), main).map((element) => ({
    tag: element.name,
    text: DomUtils.textContent(element),
  }));
}
