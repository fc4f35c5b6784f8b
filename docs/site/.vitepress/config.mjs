import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitepress';
import { listImports, ROOT } from '../imports.mjs';
import { markdownOptions } from './markdown.mjs';
import { options, searchOptions } from './search-ranking.mjs';
import { splitIntoSections } from './search-sections.mjs';

/** @import { DefaultTheme } from 'vitepress' */

const read = (/** @type {string} */ path) => readFileSync(join(ROOT, path), 'utf8');
const { description, repository } = JSON.parse(read('package.json'));
/** Without an address in package.json, the site has no links to the repository. */
const source = repository?.url.replace(/^git\+|\.git$/g, '');

/** Browsers refuse what a script asks of another host. The check of the HTML can't see that. */
const CONTENT_POLICY = "default-src 'self' data: 'unsafe-inline' 'unsafe-eval'";
/** An API page has no source to edit, and most have no place in the sidebar. */
const API_PAGE = { editLink: false, prev: false, next: false, pageClass: 'api' };

const HOME = {
  layout: 'home',
  hero: {
    name: 'Holdfast',
    text: 'Coordination without servers',
    tagline:
      'Locks, leaders, configuration, groups, names, and transactions, in one DynamoDB table.',
    actions: [
      { text: 'Get started', link: '/install' },
      { text: 'Which tool?', link: '/which-tool', theme: 'alt' },
      { text: 'Why not Redis?', link: '/comparison', theme: 'alt' },
    ],
  },
};

export default defineConfig({
  title: 'Holdfast',
  description,
  srcDir: '..',
  srcExclude: ['site/**'],
  // On GitHub, README.md is what a folder shows.
  rewrites: { 'README.md': 'index.md', ':folder/README.md': ':folder/index.md' },
  outDir: '../../.build/site',
  cacheDir: '../../.build/vitepress',
  head: [['meta', { 'http-equiv': 'Content-Security-Policy', content: CONTENT_POLICY }]],
  // Otherwise each page would contain the list of all pages.
  metaChunk: true,
  markdown: markdownOptions(source),
  transformPageData(page) {
    if (page.relativePath === 'index.md') Object.assign(page.frontmatter, HOME);
    if (page.relativePath.startsWith('api/')) Object.assign(page.frontmatter, API_PAGE);
  },
  themeConfig: {
    sidebar: { '/api/': [api()], '/': [...manual(), { ...api(), collapsed: true }] },
    outline: [2, 3],
    search: {
      provider: 'local',
      options: { miniSearch: { options, searchOptions, _splitIntoSections: splitIntoSections } },
    },
    nav: [
      { text: 'Get started', link: '/install' },
      { text: 'Which tool?', link: '/which-tool' },
      { text: 'Errors', link: '/errors' },
      { text: 'API', link: '/api/', activeMatch: '^/api/' },
      // A link with an icon can ask another host for the picture.
      ...(source ? [{ text: 'GitHub', link: source }] : []),
    ],
    ...(source && { editLink: { pattern: `${source}/edit/main/docs/:path` } }),
  },
  buildEnd({ outDir }) {
    // For programs that read: the index, and the pages as they were written.
    for (const file of ['llms.txt', 'README.md', 'CHANGELOG.md', 'UPGRADING.md']) {
      cpSync(join(ROOT, file), join(outDir, file));
    }
    const filter = (/** @type {string} */ path) => path !== join(ROOT, 'docs/site');
    cpSync(join(ROOT, 'docs'), join(outDir, 'docs'), { recursive: true, filter });
  },
});

/**
 * The table of contents, as the manual itself has it. Only the guide's groups begin open.
 *
 * @returns {DefaultTheme.SidebarItem[]}
 */
function manual() {
  const [, ...parts] = read('docs/README.md').split(/^## /m);
  return parts.map((part) => ({
    text: part.slice(0, part.indexOf('\n')),
    collapsed: /^(Reference|Design)/.test(part),
    items: Array.from(
      part.matchAll(/^- \[([^\]]+)\]\(([^)]+)\.md\)/gm),
      ([, text = '', page = '']) => ({
        text,
        link: `/${page.replace(/README$/, '')}`,
      }),
    ),
  }));
}

/** @returns {DefaultTheme.SidebarItem} a page for each import */
function api() {
  return {
    text: 'API',
    items: listImports().map(({ name }) => ({ text: name, link: `/api/${name}` })),
  };
}
