import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { checkLinks } from './links.mjs';
import { checkNavigation } from './navigation.mjs';
import { checkOpenings } from './openings.mjs';
import { parsePage } from './page.mjs';
import { checkSearch, loadSearch } from './search.mjs';

/**
 * Throws if the built site has a broken link, loads from another host, hides a definition from its
 * search, lacks its version, or has a wrong sidebar or a wrong opening of an import's page.
 * Each check first proves that it can fail.
 *
 * @param {string} folder of the built site
 * @param {string} base the path of its address, such as `/holdfast/`
 * @returns {Promise<void>}
 */
export async function checkSite(folder, base) {
  const site = new Map(
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((file) => statSync(join(folder, file)).isFile())
      .map((file) => [
        base + file.replaceAll('\\', '/'),
        parsePage(file, readFileSync(join(folder, file), 'utf8')),
      ]),
  );
  const { index, addresses } = await loadSearch(folder);
  site.set(`${base}(search)`, {
    anchors: new Set(),
    links: addresses,
    targetless: [],
    resources: [],
  });
  const problems = [
    ...checkLinks(site),
    ...checkSearch(index, base),
    ...checkNavigation(folder, base),
    ...checkOpenings(folder),
  ];
  if (problems.length > 0) throw new Error(`The site has faults:\n${problems.join('\n')}`);
  const pages = [...site.keys()].filter((path) => path.endsWith('.html')).length;
  const links = [...site.values()].reduce((sum, page) => sum + page.links.length, 0);
  console.log(
    `Checked ${links} links of ${pages} pages, the search, the navigation, and the pages of the imports.`,
  );
}
