/** Lets the site show pages that are written for GitHub. */
import { globSync } from 'node:fs';
import { join, posix } from 'node:path';
import { slug } from 'github-slugger';
import { listImports, ROOT } from '../imports.mjs';
import { OUTSIDE_PAGES } from '../outside-pages.mjs';

/** @import { MarkdownOptions, MarkdownRenderer } from 'vitepress' */
/** @typedef {ReturnType<MarkdownRenderer['parse']>[number]} Token */

const MODULES = listImports().map(({ name }) => name);
/** The address of each class, interface, and type that has an API page, by its name. */
const TYPE_PAGES = new Map(
  globSync('api/**/{class,interface,type}-*.md', { cwd: join(ROOT, 'docs') }).map((path) => [
    path.replace(/.*-|\.md$/g, ''),
    `/${path.replaceAll('\\', '/')}`,
  ]),
);

/**
 * @param {string | undefined} repository its address, for links to what is not on the site
 * @returns {MarkdownOptions}
 */
export function markdownOptions(repository) {
  return {
    // With GitHub's anchors, one link works in both places.
    anchor: { slugify: (heading) => slug(heading) },
    // On GitHub, braces are text, and no attributes.
    attrs: { disable: true },
    codeTransformers: [
      {
        // On a busy machine, Shiki's time limit would leave the rest of a line in one color.
        preprocess(_code, options) {
          options.tokenizeTimeLimit = 0;
        },
      },
    ],
    config(md) {
      md.use(linkApi).use(linkFiles, repository).use(labelCells).use(anchorRows).use(drawDiagrams);
    },
  };
}

/**
 * Links the manual's pages to their API pages, and back.
 *
 * @param {MarkdownRenderer} md
 */
function linkApi(md) {
  md.core.ruler.before('block', 'link-api', (state) => {
    const { relativePath = '' } = state.env;
    if (relativePath.startsWith('api/')) state.src = withGuideLinks(state.src);
    else if (!/^(index|README)\.md$/.test(relativePath)) state.src = withApiLinks(state.src);
    if (relativePath.startsWith('reference/')) state.src = withTypeLinks(state.src);
  });
}

/**
 * Doc comments name a guide by its path in the package.
 *
 * @param {string} page
 */
function withGuideLinks(page) {
  return page.replace(/(?<!\[)`docs\/([\w/-]+\.md)`/g, '[$&](/$1)');
}

/**
 * Lists, below the title, the modules that the page's programs import.
 *
 * @param {string} page
 */
function withApiLinks(page) {
  const imported = new Set(page.match(/(?<= from ')[\w/-]+(?=';)/g));
  // Most programs import these only for their table, so the page's own feature comes first.
  const isTool = (/** @type {string} */ name) => Number(/\/(local|testing)$/.test(name));
  const links = [...imported]
    .filter((name) => MODULES.includes(name))
    .sort((a, b) => isTool(a) - isTool(b))
    .map((name) => `[\`${name}\`](/api/${name}.md)`);
  return links.length === 0 ? page : page.replace(/^# .*\n/, `$&\nAPI: ${links.join(', ')}\n`);
}

/**
 * The reference leaves options and methods to the doc comments, and names their types.
 *
 * @param {string} page
 */
function withTypeLinks(page) {
  // Blocks of code, headings, and links stay as they are.
  return page.replace(/^ *```[\s\S]*?```|^#.*|\[[^\]]*\]\(|`([A-Z]\w+)`/gm, (text, name) => {
    const address = TYPE_PAGES.get(name);
    return address === undefined ? text : `[${text}](${address})`;
  });
}

/**
 * GitHub draws these blocks by itself. Here, the theme's component does.
 *
 * @param {MarkdownRenderer} md
 */
function drawDiagrams(md) {
  const { fence } = md.renderer.rules;
  md.renderer.rules.fence = (tokens, index, ...rest) => {
    const token = tokens[index];
    if (token?.info.trim() !== 'mermaid') return fence?.(tokens, index, ...rest) ?? '';
    return `<MermaidDiagram encoded="${encodeURIComponent(token.content)}" />`;
  };
}

/**
 * Points each link to a file at the file's page, or else at the repository. If there is neither, the
 * link loses its target, which the check of links reports.
 *
 * @param {MarkdownRenderer} md
 * @param {string | undefined} repository
 */
function linkFiles(md, repository) {
  md.core.ruler.push('link-files', ({ tokens, env }) => {
    const outside = OUTSIDE_PAGES.find(({ page }) => page === env.relativePath);
    const folder = posix.dirname(outside?.file ?? `docs/${env.relativePath}`);
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      const href = token.type === 'link_open' ? token.attrGet('href') : null;
      if (!href || /^([a-z]+:|#)/.test(href)) continue;
      const [path = '', anchor = ''] = href.split(/(?=#)/);
      const target = posix.join(path.startsWith('/') ? 'docs' : folder, path);
      const page = pageOf(target);
      if (page !== undefined) token.attrSet('href', `/${page}${anchor}`);
      else if (repository) token.attrSet('href', `${repository}/blob/main/${target}${anchor}`);
      else token.attrs = [];
    }
  });
}

/**
 * @param {string} path of a file in the repository, or of a folder, which shows its README
 * @returns {string | undefined}
 */
function pageOf(path) {
  if (/^docs\/.*\.md$/.test(path)) {
    return posix.relative('docs', path).replace(/README\.md$/, 'index.md');
  }
  const readme = posix.join(path, 'README.md');
  return OUTSIDE_PAGES.find(({ file }) => file === path || file === readme)?.page;
}

/**
 * Gives each cell the heading of its column, which a phone shows in place of the table's head.
 *
 * @param {MarkdownRenderer} md
 */
function labelCells(md) {
  md.core.ruler.push('label-cells', ({ tokens }) => {
    /** @type {string[]} */
    let headings = [];
    let column = 0;
    for (const [index, token] of tokens.entries()) {
      if (token.type === 'table_open') headings = [];
      else if (token.type === 'tr_open') column = 0;
      else if (token.type === 'th_open') headings.push(textOf(tokens[index + 1]));
      else if (token.type === 'td_open') token.attrSet('data-label', headings[column++] ?? '');
    }
  });
}

/**
 * A row of the manual that begins with names in code defines them, as for an error or an option,
 * and so does each row of the glossary. Its anchor lets the search lead there.
 *
 * @param {MarkdownRenderer} md
 */
function anchorRows(md) {
  md.core.ruler.push('anchor-rows', ({ tokens, env }) => {
    if (env.relativePath?.startsWith('api/')) return;
    const anchors = new Set();
    for (const [index, token] of tokens.entries()) {
      if (token.type !== 'tr_open' || tokens[index + 1]?.type !== 'td_open') continue;
      const cell = tokens[index + 2];
      const anchor = `row-${slug(textOf(cell))}`;
      const isDefinition =
        env.relativePath === 'reference/glossary.md' ||
        /^`[^`]+`(, `[^`]+`)*$/.test(cell?.content ?? '');
      if (!isDefinition || anchors.has(anchor)) continue;
      anchors.add(anchor);
      token.attrSet('id', anchor);
    }
  });
}

/** @param {Token | undefined} inline */
function textOf(inline) {
  return (inline?.children ?? []).map(({ content }) => content).join('');
}
