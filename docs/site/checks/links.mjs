import { parsePage } from './page.mjs';

/** @import { Page } from './page.mjs' */

/** Stands for the site's host. Nothing is requested. */
const ORIGIN = 'https://site.invalid';

/** Each of these has one fault, on a site below `/base/` that has only this page. */
const CONTROLS = [
  '<a title="a file">text</a>',
  '<a href="">text</a>',
  '<a href="missing.html">',
  '<a href="#missing">',
  '<a href="./#missing">',
  '<a href="/index.html">',
  '<img src="missing.png">',
  '<img srcset="https://example.com/a.png 2x">',
  '<script src="https://example.com/a.js"></script>',
  '<link rel="stylesheet" href="//example.com/a.css">',
  '<style>@import "https://example.com/a.css";</style>',
  '<p style="background: url(https://example.com/a.png)">',
];

/**
 * Finds each link that has no target, or leads to no file or no anchor of the site, and each
 * resource that is missing or on another host.
 *
 * @param {ReadonlyMap<string, Page>} site every file, by the path of its address
 * @returns {string[]}
 */
export function checkLinks(site) {
  for (const html of CONTROLS) {
    const control = new Map([['/base/index.html', parsePage('index.html', html)]]);
    if (problemsOf(control).length !== 1) throw new Error(`The check of links accepts ${html}`);
  }
  return problemsOf(site);
}

/** @param {ReadonlyMap<string, Page>} site */
function problemsOf(site) {
  return [...site].flatMap(([path, { links, targetless, resources }]) => {
    const resolve = (/** @type {string} */ address) => new URL(address, ORIGIN + path);
    const loaded = resources.map(resolve).filter(({ protocol }) => protocol !== 'data:');
    const foreign = loaded.filter(({ origin }) => origin !== ORIGIN);
    const own = [...links.map(resolve), ...loaded].filter(({ origin }) => origin === ORIGIN);
    return [
      ...targetless.map((text) => `${path} has a link without a target: "${text}"`),
      ...foreign.map(({ href }) => `${path} loads from another host: ${href}`),
      ...own
        .filter((address) => !exists(site, address))
        .map(({ pathname, hash }) => `${path} has a broken link: ${pathname}${hash}`),
    ];
  });
}

/**
 * @param {ReadonlyMap<string, Page>} site
 * @param {URL} address
 */
function exists(site, { pathname, hash }) {
  const page = site.get(decodeURIComponent(pathname).replace(/\/$/, '/index.html'));
  return page !== undefined && (hash === '' || page.anchors.has(decodeURIComponent(hash.slice(1))));
}
