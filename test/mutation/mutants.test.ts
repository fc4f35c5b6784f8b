import { afterEach, describe, expect, it } from 'vitest';
import { expectFound, expectRejection } from './control.ts';
import { bugsNamedIn, bugsWithoutControl, foundBugs } from './coverage.ts';
import { changeOf, type Library, loadLibrary } from './load.ts';
import { type Mutant, plant } from './mutant.ts';
import { MUTANTS } from './mutants.ts';

const EXAMPLE: Mutant = {
  name: 'example',
  realBug: 'an example',
  file: 'lib/example.ts',
  find: 'a < b',
  replace: 'a <= b',
};

/** These tests compile or read the whole library, which is slow on a busy machine. */
const LONG = { timeout: 300_000 };

function listOutdated(mutants: readonly Mutant[]): string[] {
  return mutants.flatMap((mutant) => {
    try {
      changeOf(mutant);
      return [];
    } catch (error) {
      return [(error as Error).message];
    }
  });
}

describe('a planted bug', LONG, () => {
  // These tests name bugs, but are not their negative controls.
  afterEach(() => foundBugs.clear());

  it('replaces the text in `find`', () => {
    expect(plant(EXAMPLE, 'lib/a.ts', 'if (a < b) c();')).toBe('if (a <= b) c();');
  });

  it.each(['', 'a < b; a < b;'])(
    'is an error if its text does not occur exactly once: %o',
    (source) => {
      expect(() => plant(EXAMPLE, 'lib/a.ts', source)).toThrow(
        /'example': its text occurs \d times/,
      );
    },
  );

  it('gives a library that loads and differs from the original', async () => {
    const conditionOf = async (library: Promise<Library>) => {
      const request = { id: 'a', units: 1, limit: 1 };
      return (await library).holdStatements.join({ table: 'table', key: {} }, request, 1, 0)
        .condition;
    };
    expect(await conditionOf(loadLibrary())).toContain('attribute_not_exists(#0)');
    expect(await conditionOf(loadLibrary('join-twice'))).not.toContain('(#0)');
  });

  it('changes the same file of the library when its `file` is out of date', () => {
    const mutant = MUTANTS.find(({ name }) => name === 'join-twice') as Mutant;
    expect(changeOf({ ...mutant, file: 'lib/gone/away.ts' })).toEqual(changeOf(mutant));
  });

  it('counts as found only with the expected violation', async () => {
    const bug = 'join-twice';
    await loadLibrary(bug);
    expect(() => expectFound(bug, undefined, 'two entries')).toThrow('nothing was found');
    expect(() => expectFound(bug, new TypeError('no row'), 'two entries')).toThrow('no row');
    const crash = Promise.reject(new TypeError('no row'));
    await expect(expectRejection(bug, crash, 'two entries')).rejects.toThrow('no row');
    expect([...foundBugs]).toEqual([]);
    expectFound(bug, new Error('it has two entries'), 'two entries');
    expect([...foundBugs]).toEqual([bug]);
  });

  it('is loaded once', async () => {
    const loading = loadLibrary('no-fence-compare');
    expect(loadLibrary('no-fence-compare')).toBe(loading);
    await loading;
  });
});

describe('the planted bugs', LONG, () => {
  // One test for all bugs, because a failure prints a line for each test of its file.
  it('fit today’s source', () => {
    expect(listOutdated(MUTANTS).join('\n')).toBe('');
  });

  it('are each reported with their own file if their text is missing or ambiguous', () => {
    const mutant = MUTANTS.find(({ name }) => name === 'join-twice') as Mutant;
    const outdated = ['a text of no file', 'const'].map((find) => ({ ...mutant, find }));
    const report = expect.stringMatching(
      /^test\/mutation\/mutants\/core\/hold\.ts:\d+: .*'join-twice'/,
    );
    expect(listOutdated([mutant, ...outdated])).toEqual([report, report]);
  });

  it('count as found only by a test that has passed', () => {
    const assertionResults = [
      { status: 'passed', meta: { planted: ['found'] } },
      { status: 'failed', meta: { planted: ['survived'] } },
      { status: 'skipped', meta: {} },
    ];
    const reports = [{ testResults: [{ assertionResults }] }];
    const bugs = ['found', 'survived', 'only-named'];
    expect(bugsWithoutControl(bugs, reports)).toEqual(['survived', 'only-named']);
  });

  it('are left to a test of the release only by their whole name', () => {
    const source = "guarantee('it holds', { without: 'lease-too-long' }, play);";
    expect(bugsNamedIn(['lease-too-long', 'lease', 'other'], [source])).toEqual(['lease-too-long']);
  });

  it('have unique names', () => {
    expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
  });
});
