import { Parser } from 'htmlparser2';

/**
 * The addresses in a file of the site.
 *
 * @typedef {object} Page
 * @property {Set<string>} anchors
 * @property {string[]} links what a reader can follow
 * @property {string[]} targetless the text of each link that has no address
 * @property {string[]} resources what the browser loads by itself
 */

const STYLE_ADDRESS = /(?:url\(\s*["']?|@import\s*["'])([^"')\s]+)/g;

/**
 * @param {string} path
 * @param {string} text
 * @returns {Page}
 */
export function parsePage(path, text) {
  /** @type {Page} */
  const page = { anchors: new Set(), links: [], targetless: [], resources: [] };
  if (path.endsWith('.css')) page.resources.push(...addressesInStyle(text));
  if (!/\.(html|svg)$/.test(path)) return page;
  let tag = '';
  /** @type {string | undefined} */
  let targetless;
  const parser = new Parser({
    onopentag(name, { id, href, src, srcset, poster, data, style = '' }) {
      tag = name;
      if (id !== undefined) page.anchors.add(id);
      // An `a` with only an id is an anchor.
      if (name === 'a' && !(href ?? id)) targetless = '';
      if (href !== undefined) (name === 'a' ? page.links : page.resources).push(href);
      const sources = srcset?.split(',').map((source) => source.trim().split(' ')[0]) ?? [];
      const loaded = [src, poster, data, ...sources, ...addressesInStyle(style)];
      page.resources.push(...loaded.filter((address) => address !== undefined));
    },
    ontext(content) {
      if (tag === 'style') page.resources.push(...addressesInStyle(content));
      if (targetless !== undefined) targetless += content;
    },
    onclosetag(name) {
      if (name !== 'a' || targetless === undefined) return;
      page.targetless.push(targetless);
      targetless = undefined;
    },
  });
  parser.end(text);
  return page;
}

/** @param {string} css */
function addressesInStyle(css) {
  // A picture that stands in the style sheet can have `url(#id)` in its own text.
  const withoutPictures = css.replace(/url\("data:[^"]*"\)/g, '');
  return Array.from(withoutPictures.matchAll(STYLE_ADDRESS), ([, address = '']) => address);
}
