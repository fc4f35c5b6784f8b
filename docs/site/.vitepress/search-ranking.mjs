/**
 * Ranks the definition of a name above the pages that mention it. A title and a query each have a
 * term for their whole text, such as `===holdended`, and a match of those counts most.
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
      // `lock.using` also finds `using`, and `lock` finds the title "Locks".
      .flatMap((name) => [name, /^\w+\.(\w+)$/.exec(name)?.[1], /^([A-Z].*)s$/.exec(name)?.[1]])
      // `rate limit` finds `rateLimit`.
      .map((name = '') => name.replace(/[^a-z\d]/gi, ''))
      .filter((name) => name !== '');
    return [...words, ...names.map((name) => `===${name}`)];
  },
};

/** @type {SearchOptions} */
export const searchOptions = {
  boost: { title: 4, text: 2, titles: 1 },
  prefix: (term) => !term.startsWith('==='),
  // One edit makes a short word a different one: "IAM" would find "SAM".
  fuzzy: (term) => (term.startsWith('===') || term.length <= 3 ? false : 0.2),
  // Fewer edits than the mark of a whole name has characters, so that no word matches one.
  maxFuzzy: 2,
  boostDocument: (address, term, stored) => {
    const isApi = address.includes('/api/holdfast');
    const depth = Array.isArray(stored?.titles) ? stored.titles.length : 0;
    // The notes on releases name many features, but describe what earlier releases did.
    if (depth > 0 && /\/changelog\.html/.test(address)) return 0.15;
    // The first title of an API page is its import, so a symbol is at depth 1, and a member at 2.
    const isMember = isApi && depth > 1;
    const isGuide = !isApi && depth === 0 && !address.includes('/reference/');
    // A word in a guide's title is the subject of the whole guide, as in "Schedules (cron jobs)".
    const title = String(stored?.title).toLowerCase();
    if (isGuide && term.length > 3 && title.includes(term)) return 2.5;
    // For a question in words, the manual has the answer more often than the API pages.
    if (!term.startsWith('===')) return isMember ? 0.15 : isApi ? 0.4 : 1;
    if (/\/(errors|options)\.html#row-/.test(address)) return 40;
    if (!isApi) return isGuide ? 40 : 12;
    // Of several symbols with one name, most users mean the core's, and fewest the tools'.
    const isCore = /\/api\/holdfast(\/[\w-]+-[A-Z]\w+)?\.html/.test(address);
    const isTool = /\/api\/holdfast\/(testing|local|infra)\b/.test(address);
    const weight = isCore ? 1.2 : isTool ? 0.8 : 1;
    if (/#property-/.test(address)) return weight * (/(Options|Props)\./.test(address) ? 16 : 10);
    if (isMember) return weight * 20;
    return weight * (/\/(interface|type)-/.test(address) ? 20 : 30);
  },
};
