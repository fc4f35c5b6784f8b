import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { findGivenFile } from './given-file.ts';

const SOURCE = 'lib/naming/sequence.ts';

describe('a given file', () => {
  it.each([
    [SOURCE, '.'],
    [`./${SOURCE}`, '.'],
    ['lib\\naming\\sequence.ts', '.'],
    ['.\\lib\\naming\\sequence.ts', '.'],
    ['sequence.ts', 'lib/naming'],
    ['../naming/sequence.ts', 'lib/group'],
    [SOURCE, 'lib/group'],
  ])('is found as %s from the folder %s', (text, current) => {
    expect(findGivenFile(text, { root: '.', current })).toEqual({ kind: 'found', path: SOURCE });
  });

  it('is found by its absolute path', () => {
    const file = findGivenFile(resolve(SOURCE), { root: '.', current: 'test' });
    expect(file).toEqual({ kind: 'found', path: SOURCE });
  });

  it('is looked for in the current folder first', () => {
    const file = findGivenFile('README.md', { root: '.', current: 'test' });
    expect(file).toEqual({ kind: 'found', path: 'test/README.md' });
  });

  it.each([
    ['naming/missing.ts', "There is no file 'naming/missing.ts'."],
    ['index.ts/below.ts', "There is no file 'index.ts/below.ts'."],
    ['naming', "'naming' is a folder."],
    ['../package.json', "'../package.json' is outside the repository."],
  ])('is refused as %s', (text, fault) => {
    expect(findGivenFile(text, { root: 'lib', current: 'lib' })).toEqual({
      kind: 'refused',
      reason: expect.stringContaining(`${fault} Give the path of a file`),
    });
  });
});

describe('npm run check', () => {
  const run = (...words: string[]) =>
    spawnSync(process.execPath, ['scripts/run.mjs', 'test/check/command.ts', ...words], {
      encoding: 'utf8',
      env: { ...process.env, INIT_CWD: resolve('lib') },
    });

  it("prints a source's fast and slow tests with --list", () => {
    const { status, stdout } = run('--list', '.\\naming\\sequence.ts');
    expect(status).toBe(0);
    expect(stdout).toContain(`${SOURCE}\n  unit tests of its folder:\n`);
    expect(stdout).toContain('    test/unit/naming/sequence.test.ts\n');
    expect(stdout).toContain('    test/unit/naming/crowd.slow.test.ts\n');
  });

  it.each([
    [['--list', SOURCE, 'lib/missing.ts'], "There is no file 'lib/missing.ts'."],
    [[SOURCE], 'Only --list takes files.'],
    [['--list', '--all'], 'usage: npm run check'],
  ])('refuses %j', (words, message) => {
    const stderr = expect.stringContaining(message);
    expect(run(...words)).toMatchObject({ status: 2, stdout: '', stderr });
  });
});
