import { readFileSync, statSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { brokenLinks, programs, readDocuments } from './markdown.ts';

describe('links in the documents', () => {
  it('all lead somewhere', () => {
    const documents = readDocuments();
    expect(documents.length).toBeGreaterThan(4);
    expect(documents.flatMap((path) => brokenLinks(path, readText(path), readIfAny))).toEqual([]);
  });

  const read = (path: string) => ({ 'docs/a.md': '# The `b` part\n', lib: '' })[path];

  it.each([
    '[a](b.md)',
    '[a](../lib/c.ts "title")',
    '[a](a.md#the-c-part)',
    '[a](#nowhere)',
    '![a](picture.png)',
  ])('are found broken: %s', (text) => {
    expect(brokenLinks('docs/readme.md', text, read)).toHaveLength(1);
  });

  it.each([
    '[a](a.md)',
    '[a](../docs/a.md#the-b-part)',
    '[a](../lib)',
    '[a](https://example.com/b.md)',
    '`[a](b.md)`',
    '```md\n[a](b.md)\n```\n',
    '## Here & there\n[a](#here--there)',
  ])('are found sound: %s', (text) => {
    expect(brokenLinks('docs/readme.md', text, read)).toEqual([]);
  });
});

describe('commands in the documents', () => {
  const { scripts } = JSON.parse(readText('package.json')) as { readonly scripts: object };

  it('name scripts that exist', () => {
    const named = readDocuments().flatMap((path) =>
      Array.from(readText(path).matchAll(/npm run ([\w:]+)/g), ([, script = '']) => script),
    );
    expect(named.length).toBeGreaterThan(4);
    expect(named.filter((script) => !Object.hasOwn(scripts, script))).toEqual([]);
  });
});

describe('the manual', () => {
  const pages = readDocuments().filter((path) => /^docs\/[\w-]+\.md$/.test(path));

  it('is listed in llms.txt, page by page', () => {
    const index = readText('llms.txt');
    expect(pages.length).toBeGreaterThan(20);
    expect(pages.filter((path) => !index.includes(`(${path})`))).toEqual([]);
    expect(brokenLinks('llms.txt', index, readIfAny)).toEqual([]);
  });

  it('is listed in its own table of contents', () => {
    const contents = readText('docs/README.md');
    const linked = pages.filter((path) => contents.includes(`](${path.slice('docs/'.length)})`));
    const others = ['docs/README.md'];
    expect(pages.filter((path) => !linked.includes(path))).toEqual(others);
  });

  it('says what to do about every error', () => {
    const [types = ''] = readText('lib/util/errors.ts').split('const BRAND');
    const codes = Array.from(types.matchAll(/^ {2}\| '([\w-]+)'/gm), ([, code]) => code);
    const listed = readText('docs/errors.md');
    expect(codes.length).toBeGreaterThan(30);
    expect(codes.filter((code) => !listed.includes(`\n| \`${code}\` | `))).toEqual([]);
  });
});

describe('the figures in the README', () => {
  const comparison = readText('docs/comparison.md');

  /** The number in a cell of the comparison, rounded. */
  const figure = (heading: string, name: string, column: number) => {
    const [, section = ''] = comparison.split(`\n## ${heading}\n`);
    const line = section.split('\n').find((candidate) => candidate.startsWith(`| ${name} |`));
    return Math.round(Number.parseFloat(line?.split('|').at(column) ?? ''));
  };

  const row = /^\| (.+) \| (?:never|for up to (\d+) s) \| (\d+) \|$/gm;
  const rows = Array.from(readText('README.md').matchAll(row), ([, name = '', ...cells]) => ({
    name: name.replace(/[*`]/g, ''),
    figures: cells.map((cell = '0') => Number(cell)),
  }));

  it('are those of the comparison', () => {
    expect(rows).toHaveLength(5);
    for (const { name, figures } of rows) {
      const together = figure('A holder that is cut off', name, 4);
      expect([name, together, figure('A free lock', name, 3)]).toEqual([name, ...figures]);
    }
  });
});

describe('a program in a document', () => {
  const text = 'a\n```ts\nimport a;\na();\n```\nb\n```ts\nb();\n```\n```js\nimport c;\n```\n';

  it('begins with imports, and goes on in the blocks without any', () => {
    expect(programs(text)).toEqual([
      { line: 3, language: 'ts', text: '\n\nimport a;\na();\n\n\n\nb();\n' },
      { line: 11, language: 'js', text: `${'\n'.repeat(10)}import c;\n` },
    ]);
  });

  it('is no block of another language', () => {
    expect(programs('```json\n{}\n```\n')).toEqual([]);
  });
});

function readText(path: string): string {
  return readFileSync(path, 'utf8');
}

function readIfAny(path: string): string | undefined {
  const entry = statSync(path, { throwIfNoEntry: false });
  if (entry === undefined) return undefined;
  return entry.isDirectory() ? '' : readText(path);
}
