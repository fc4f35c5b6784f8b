import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DomUtils, parseDocument } from 'htmlparser2';
import { ROOT } from '../imports.mjs';

/** Pages, each with a page of another part of the site, which its sidebar must leave out. */
const SAMPLES = {
  'features/locks.html': 'reference/errors.html',
  'changelog.html': 'reference/errors.html',
  'reference/errors.html': 'features/locks.html',
  'reference/groups.html': 'features/locks.html',
  'api/holdfast.html': 'features/locks.html',
};
/** Each has one fault as the page `a` of version 1.0, where `b` belongs to another part. */
const CONTROLS = [
  '<header></header><aside><a href="a"></a></aside>',
  '<header>1.0</header><aside></aside><a href="a"></a>',
  '<header>1.0</header><aside><a href="a"></a><a href="b"></a></aside>',
];

/**
 * Finds each sample page that doesn't show the version, or has the wrong sidebar.
 *
 * @param {string} folder of the built site
 * @param {string} base
 * @returns {string[]}
 */
export function checkNavigation(folder, base) {
  for (const html of CONTROLS) {
    if (problemsOf(html, { version: '1.0', own: 'a', other: 'b' }).length !== 1) {
      throw new Error(`The check of the navigation accepts ${html}`);
    }
  }
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  return Object.entries(SAMPLES).flatMap(([page, other]) => {
    const html = readFileSync(join(folder, page), 'utf8');
    return problemsOf(html, { version, own: base + page, other: base + other });
  });
}

/**
 * @param {string} html
 * @param {{ version: string, own: string, other: string }} expected
 */
function problemsOf(html, { version, own, other }) {
  const page = parseDocument(html);
  const header = DomUtils.textContent(DomUtils.getElementsByTagName('header', page));
  const sidebar = DomUtils.getElementsByTagName('aside', page);
  const links = DomUtils.getElementsByTagName('a', sidebar).map(({ attribs }) => attribs.href);
  const problems = [];
  if (!header.includes(version)) problems.push(`${own} doesn't show the version`);
  if (!links.includes(own)) problems.push(`${own} is missing from its own sidebar`);
  if (links.includes(other)) problems.push(`${own} has ${other} in its sidebar`);
  return problems;
}
