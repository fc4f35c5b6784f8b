/** Makes pages of the files outside `docs/` that the manual links to. */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { ROOT } from './imports.mjs';

/** VitePress reads only files below `docs/`. Git and the package leave this folder of it out. */
export const OUTSIDE_FOLDER = 'site/pages';

const SHOP = 'examples/serverless';
const SHOP_SOURCES = [SHOP, `${SHOP}/src`, `${SHOP}/test`].flatMap((folder) =>
  readdirSync(join(ROOT, folder))
    .filter((name) => name.endsWith('.ts'))
    .map((name) => `${folder}/${name}`),
);

const RECIPES = readdirSync(join(ROOT, 'examples/recipes')).map(
  (name) => `examples/recipes/${name}`,
);

/** Each file's path in the repository, and its page's path on the site. */
export const OUTSIDE_PAGES = [
  { file: 'CHANGELOG.md', page: 'changelog.md' },
  ...[`${SHOP}/README.md`, 'templates/README.md', ...RECIPES].map((file) => ({
    file,
    page: file.replace(/README\.md$/, 'index.md'),
  })),
  ...SHOP_SOURCES.map((file) => ({ file, page: file.replace(/\.ts$/, '.md') })),
];

/** @returns {void} */
export function writeOutsidePages() {
  rmSync(join(ROOT, 'docs', OUTSIDE_FOLDER), { recursive: true, force: true });
  for (const { file, page } of OUTSIDE_PAGES) {
    const path = posix.join('docs', OUTSIDE_FOLDER, page);
    // A page includes its file, so that `npm run docs dev` shows the file's changes.
    const included = posix.relative(posix.dirname(path), file);
    const isCode = file.endsWith('.ts');
    const body = isCode
      ? `# ${posix.relative(SHOP, file)}\n\nA file of [the ticket shop](/${SHOP}/index.md).\n\n<<< ${included}`
      : `<!--@include: ${included}-->`;
    const settings = `editLink: false\nprev: false\nnext: false\nsearch: ${!isCode}`;
    mkdirSync(dirname(join(ROOT, path)), { recursive: true });
    writeFileSync(join(ROOT, path), `---\n${settings}\n---\n\n${body}\n`);
  }
}
