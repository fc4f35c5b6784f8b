import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { listAllPages } from './markdown.ts';
import { findComments, findPosixOnly } from './shell-blocks.ts';

const FIRST_STEPS = [
  'README.md',
  'docs/start/install.md',
  'docs/start/cdk-app.md',
  'docs/start/first-hour.md',
];

const fence = (code: string, language = 'sh') => `\`\`\`${language}\n${code}\n\`\`\`\n`;

function search(pages: readonly string[], find: (markdown: string) => string[]): string[] {
  return pages.flatMap((path) =>
    find(readFileSync(path, 'utf8')).map((found) => `${path}: ${found}`),
  );
}

describe('a comment in a shell block', () => {
  it('is on no page of the repository', () => {
    const pages = listAllPages();
    expect(pages).toEqual(
      expect.arrayContaining(['CONTRIBUTING.md', '.github/SECURITY.md', 'bench/README.md']),
    );
    expect(search(pages, findComments)).toEqual([]);
  });

  it.each([
    fence("npx holdfast doctor # if it can't connect"),
    fence('# First\nnpm ci', 'bash'),
    fence("echo 'a' #b", ''),
    '1. Run:\n\n   ```sh\n   npm ci # once\n   ```\n',
    'In your clone:\n\n    npm ci\n    # edit\n',
  ])('is found in %j', (markdown) => {
    expect(findComments(markdown)).toHaveLength(1);
  });

  it.each([
    fence(`echo 'a # b' "c # d" slot#1 \\#`),
    fence('a:\n\n    b: c # why', 'yaml'),
    `${fence('npm ci')}\n# A heading\n\n${fence('npm test')}`,
  ])('is not found in %j', (markdown) => {
    expect(findComments(markdown)).toEqual([]);
  });
});

describe('a block that needs a POSIX shell', () => {
  it('has its form for PowerShell in the README, the page on installing, and the tutorials', () => {
    expect(search(FIRST_STEPS, findPosixOnly)).toEqual([]);
  });

  it.each([
    'export A=b',
    'A=b node a.mjs',
    'npm ci\nunset A',
    'curl a \\\n  b',
    '(cd a && npm ci) && npm pack a',
    'npm install ./holdfast-*.tgz',
  ])('is found: %j', (code) => {
    expect(findPosixOnly(fence(code))).toHaveLength(1);
    expect(findPosixOnly(fence(code) + fence('a', 'powershell'))).toEqual([]);
  });
});
