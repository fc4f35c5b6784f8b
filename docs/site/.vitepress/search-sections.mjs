/** Divides a page into what the search can find: its sections, and the rows that define a name. */
import { DomUtils, parseDocument } from 'htmlparser2';

/** @typedef {ReturnType<typeof DomUtils.findAll>[number]} Element */
/** @typedef {{ anchor: string, titles: string[], text: string }} Section */

/** Released messages name this page, which only points to other pages. */
const STUB = /\/docs\/once\.md$/;
const SYMBOL_PAGE =
  /\/docs\/api\/(holdfast.*)\/(?:class|function|interface|type|variable)-\w+\.md$/;
/** Users know its methods as the manual writes them, such as `tx.get`. */
const TRANSACTION_PAGE = /\/interface-Transaction\.md$/;
/** Headings of API pages that name no symbol. Their text belongs to the symbol above. */
const PARTS = new Set([
  ...['Accessors', 'Constructor', 'Constructors', 'Methods', 'Properties', 'Indexable'],
  ...['Parameters', 'Type Parameters', 'Returns', 'Throws', 'Default', 'Example', 'Examples'],
  ...['Extends', 'Extended by', 'Implements', 'Type Declaration', 'Union Members', 'See'],
  ...['Get Signature', 'Set Signature', 'Call Signature', 'Overload', 'Type Literal'],
]);

/**
 * @param {string} path of the page's Markdown
 * @param {string} html
 * @returns {Section[]}
 */
export function splitIntoSections(path, html) {
  const file = path.replaceAll('\\', '/');
  if (STUB.test(file)) return [];
  const isApi = file.includes('/docs/api/');
  /** @type {Section[]} */
  const sections = [];
  /** The import, and the heading of each level. */
  let headings = [SYMBOL_PAGE.exec(file)?.[1]];
  /** @type {Section | undefined} */
  let current;
  for (const element of parseDocument(html, { recognizeSelfClosing: true }).children) {
    if (!('attribs' in element)) continue;
    const level = Number(/^h(\d)$/.exec(element.name)?.[1] ?? 0);
    const title = level === 0 ? '' : textOf(element);
    // Each of those exports is found on its own page.
    if (isApi && title === 'All exports') break;
    if (level > 0 && !(isApi && PARTS.has(title.replace(/ \d$/, '')))) {
      headings = headings.slice(0, level);
      headings[level] = level > 1 && TRANSACTION_PAGE.test(file) ? `tx.${title}` : title;
      const titles = headings.filter((heading) => heading !== undefined);
      current = { anchor: element.attribs.id ?? '', titles, text: '' };
      sections.push(current);
    } else if (level === 0 && current !== undefined) {
      sections.push(...takeDefinitions(element, current.titles));
      current.text += ` ${textOf(element)}`;
    }
  }
  return sections;
}

/**
 * Removes the rows that have an anchor from a table, and makes a section of each.
 *
 * @param {Element} element
 * @param {readonly string[]} titles
 * @returns {Section[]}
 */
function takeDefinitions(element, titles) {
  return DomUtils.getElementsByTagName('tr', element).flatMap((row) => {
    const anchor = DomUtils.findOne(({ attribs }) => 'id' in attribs, [row])?.attribs.id;
    if (anchor === undefined || anchor.startsWith('type-parameter-')) return [];
    const [name = '', ...cells] = DomUtils.getElementsByTagName('td', row).map(textOf);
    DomUtils.removeElement(row);
    return [{ anchor, titles: [...titles, name.replace(/\?$/, '')], text: cells.join(' ') }];
  });
}

/**
 * The search box shows a title as HTML, so brackets stay escaped.
 *
 * @param {Element} element
 */
function textOf(element) {
  return DomUtils.textContent(element).replaceAll('\u200b', '').replaceAll('<', '&lt;').trim();
}
