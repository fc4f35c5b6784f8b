/**
 * Ranks the definition of a name above the pages that mention it. A title and a query each have a
 * term for their whole text, such as `=holdended`, and a match of those counts most.
 *
 * VitePress sends these functions to the browser as text, so they can't use anything around them.
 */

/** @import { Options, SearchOptions } from 'minisearch' */

/** @type {Required<Pick<Options, 'tokenize'>>} */
export const options = {
  tokenize: (text, field) => {
    const words = text.split(/[\s\p{P}]+/u);
    // A query has no field.
    if (field !== undefined && field !== 'title') return words;
    const names = text
      .replace(/\(.*\)/, '')
      .split(', ')
      // `tx.get` finds `get`, `rate limit` finds `rateLimit`, and `lock` finds "Locks".
      .map((name) => name.replace(/^\w+\.(?=\w)/, '').replace(/[^a-z\d]|s\s*$/gi, ''))
      .filter((name) => name !== '');
    return [...words, ...names.map((name) => `=${name}`)];
  },
};

/** @type {SearchOptions} */
export const searchOptions = {
  boost: { title: 4, text: 2, titles: 1 },
  prefix: (term) => !term.startsWith('='),
  fuzzy: (term) => (term.startsWith('=') ? false : 0.2),
  boostDocument: (address, term, stored) => {
    const isApi = address.includes('/api/holdfast');
    // For a question in words, the manual has the answer more often than the API pages.
    if (!term.startsWith('=')) return isApi ? 0.4 : 1;
    if (/\/(errors|options)\.html#row-/.test(address)) return 40;
    if (address.includes('#row-')) return 8;
    if (address.includes('#property-')) return /Options\.html|Props\.html/.test(address) ? 16 : 10;
    if (isApi) return /\/(interface|type)-/.test(address) ? 20 : 30;
    const isPageTitle = Array.isArray(stored?.titles) && stored.titles.length === 0;
    return isPageTitle && !address.includes('/reference/') ? 40 : 12;
  },
};
