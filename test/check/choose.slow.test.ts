import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { choose, isFast, READERS, testsOf } from './choose.ts';
import { describeTests } from './list-tests.ts';
import { findMissedBugs } from './missed-bugs.ts';
import { plan } from './plan.ts';
import { parseProgram, type Tree } from './tree.ts';

const TEXTS = {
  'lib/index.ts': "export { mail } from './mail/send.ts';",
  'lib/mail/send.ts': '',
  'lib/mail/queue/retry.ts': '',
  'lib/api/letters.ts': "import { retry } from '../mail/queue/retry.ts';",
  'lib/fax/send.ts': "import type { Mail } from '../mail/send.ts';",
  'test/unit/mail/send.test.ts': '',
  'test/unit/mail/crowd.slow.test.ts': '',
  'test/unit/mail/queue/retry.slow.test.ts': '',
  'test/unit/api/letters.test.ts': "import '../../../lib/index.ts';",
  'test/unit/api/quoted.test.ts': "guarantee('once', { without: { 'sent-twice': 'isOnce' } });",
  'test/unit/fax/send.test.ts': "guarantee('soon', { without: 'sent-twice-late' });",
  'test/unit/fax/cases.ts': "export const BUGS = ['never-sent'];",
  'test/unit/fax/all-cases.ts': "export * from './cases.ts';",
  'test/unit/fax/cases.test.ts': "import { BUGS } from './all-cases.ts';",
  'test/mutation/mutants/mail.ts': "[{ name: 'sent-twice', file: 'lib/mail/send.ts' }];",
  'test/mutation/load.ts': "import './mutants/mail.ts';",
  'test/models/loading.test.ts': "import '../mutation/load.ts';",
  'test/models/mail.suite.test.ts': '',
  'test/recipes/pages.ts': "readdirSync('docs');",
  'test/recipes/letter.test.ts': "await import('./pages.ts'); read('lib/fax/send.ts');",
  'test/recipes/comments.test.ts': `read(\`lib/fax/\${name}.ts\`); read('NEWS.md');`,
  'test/recipes/play.ts': "import './play-parts.ts';",
  'test/recipes/play.test.ts': "bundle('test/recipes/play.ts'); check('infra/table.ts');",
  'test/simulation/long.slow.test.ts': "import './world.ts';",
};

const parseAll = (texts: Record<string, string>) =>
  Object.entries(texts).map(([path, text]) => parseProgram(path, text));

const TREE: Tree = {
  programs: parseAll(TEXTS),
  bugs: [
    { name: 'sent-twice', path: 'lib/mail/send.ts' },
    { name: 'never-sent', path: 'lib/mail/queue/retry.ts' },
  ],
};

/** Features whose sources and tests are in subfolders. */
const NESTED: Tree = {
  programs: parseAll({
    'lib/extras/post/sort/bins.ts': '',
    'lib/extras/shop/pay/bill.ts': "import { stamp } from '../../../core/util/stamp.ts';",
    'test/unit/extras/post/post.test.ts': '',
    'test/unit/extras/post/sort/bins.test.ts': '',
    'test/unit/extras/post/sort/crowd.slow.test.ts': '',
    'test/unit/extras/post/carry/van.test.ts': '',
    'test/unit/extras/post/carry/fleet.slow.test.ts': "guarantee('soon', { without: 'no-bin' });",
    'test/unit/extras/shop/pay/bill.test.ts': '',
    'test/unit/extras/shop/stock/shelf.test.ts': '',
    'test/unit/core/hold/row/statements.test.ts': '',
    'test/unit/core/holdable/closing.test.ts': '',
    'test/unit/core/work/stuck.test.ts': '',
    'test/unit/core/util/stamp.test.ts': '',
    'test/unit/tools/admin/scan/pages.test.ts': '',
    'test/unit/tools/admin/format/text.test.ts': '',
    'test/unit/tools/cli/commands/run/lock.test.ts': '',
    'test/unit/tools/cli/usage.test.ts': '',
    'test/recipes/comments.test.ts': `read(\`lib/extras/post/\${name}.ts\`);`,
    'test/stack/table.slow.test.ts': "import { table } from '../../infra/table.ts';",
  }),
  bugs: [{ name: 'no-bin', path: 'lib/extras/post/sort/bins.ts' }],
};

/** The chosen fast tests, without those that run for every change. */
function chosen(path: string, tree = TREE): string[] | string {
  const choice = choose(path, tree);
  if (choice.kind === 'everything') return choice.reason;
  const always: readonly string[] = READERS.programs;
  return testsOf([choice])
    .filter((test) => isFast(test) && !always.includes(test))
    .map((test) => test.replace(/^test\/|\.test\.ts$/g, ''));
}

describe('the choice of tests', () => {
  it.each([
    // Its folder, its namesake and its bug. Neither a type nor an entry point leads further.
    ['lib/mail/send.ts', ['models/mail.suite', 'unit/api/quoted', 'unit/mail/send']],
    // The folder above, the folder of its importer, and a bug that a helper's helper names.
    [
      'lib/mail/queue/retry.ts',
      [
        'models/mail.suite',
        'unit/api/letters',
        'unit/api/quoted',
        'unit/fax/cases',
        'unit/mail/send',
      ],
    ],
    ['lib/mail/new-or-deleted.ts', ['models/mail.suite', 'unit/mail/send']],
    ['lib/fax/send.ts', ['recipes/comments', 'recipes/letter', 'unit/fax/cases', 'unit/fax/send']],
    ['lib/index.ts', ['unit/api/letters']],
    ['test/unit/fax/send.test.ts', ['unit/fax/send']],
    ['test/unit/fax/deleted.test.ts', []],
    ['test/unit/fax/cases.ts', ['unit/fax/cases']],
    ['test/recipes/play-parts.ts', ['recipes/play']],
    ['test/simulation/world.ts', []],
    ['test/mutation/mutants/mail.ts', ['unit/api/quoted']],
    ['docs/reference/mail.md', ['recipes/letter']],
    ['NEWS.md', ['recipes/comments']],
  ])('for %s is %j', (path, expected) => {
    expect(chosen(path)).toEqual(expected);
  });

  it.each([
    ['package.json', 'it may be configuration'],
    ['vitest.config.ts', 'it may be configuration'],
    ['scripts/bundle.mjs', 'it may be configuration'],
    ['tools/console/page/tsconfig.json', 'it may be configuration'],
    ['test/release/source-rules/layers.jsonc', 'it may be configuration'],
    ['test/support/stage/stage.ts', 'it is shared test code'],
    ['test/mutation/load.ts', 'it is shared test code'],
    ['lib/testing/virtual-clock.ts', 'it is shared test code'],
    ['lib/new-feature/first.ts', 'no fast test is known to guard it'],
    ['infra/table.ts', 'no fast test is known to guard it'],
    ['test/recipes/data.json', 'no test is known to use it'],
    ['new-folder/file.ts', 'no test is known to use it'],
  ])('for %s is everything: %s', (path, reason) => {
    expect(chosen(path)).toBe(reason);
  });

  const ofPost = ['carry/van', 'post', 'sort/bins'].map((test) => `unit/extras/post/${test}`);
  const ofShop = ['unit/extras/shop/pay/bill', 'unit/extras/shop/stock/shelf'];
  const ofHolds = ['hold/row/statements', 'holdable/closing', 'work/stuck'].map(
    (test) => `unit/core/${test}`,
  );

  it.each([
    // A template that begins with the feature's folder can end with a subfolder.
    ['lib/extras/post/sort/bins.ts', ['recipes/comments', ...ofPost]],
    ['lib/extras/post/post.ts', ['recipes/comments', ...ofPost]],
    ['lib/core/util/stamp.ts', ['unit/core/util/stamp', ...ofShop]],
    ['lib/core/hold/row/statements.ts', ofHolds],
    ['lib/core/holdable/holds.ts', [...ofHolds, 'unit/core/util/stamp'].sort()],
    ['lib/core/work/stuck.ts', ['unit/core/work/stuck']],
    ['tools/admin/scan/pages.ts', ['unit/tools/admin/format/text', 'unit/tools/admin/scan/pages']],
    // The families of commands don't run each other.
    ['tools/cli/commands/run/lock.ts', ['unit/tools/cli/commands/run/lock']],
    ['tools/cli/commands/new/first.ts', ['unit/tools/cli/commands/run/lock']],
  ])('for %s is not narrowed by subfolders', (path, expected) => {
    expect(chosen(path, NESTED)).toEqual(expected);
  });

  it('includes the tests of a bug whose text the change has altered', () => {
    const bugs = [{ name: 'sent-twice', path: undefined }];
    expect(chosen('lib/fax/send.ts', { ...TREE, bugs })).toContain('unit/api/quoted');
  });

  it('names only tests that exist as readers of every file', () => {
    const readers = Object.values(READERS).flat();
    expect(readers.filter((path) => !existsSync(path) || !isFast(path))).toEqual([]);
  });
});

describe('the plan', () => {
  const planFor = (...paths: string[]) =>
    plan({ kind: 'known', base: 'abc', paths, altersImports: true }, TREE);

  it('has the fast tests of all changed files, with reasons, and the longer checks', () => {
    const files = ['lib/mail/send.ts', 'docs/mail.md'];
    const { scope, reasons, advice } = planFor(...files);
    const tests = ['test/unit/mail/send.test.ts', 'test/recipes/letter.test.ts'];
    expect(scope).toEqual({
      files,
      altersImports: true,
      tests: expect.arrayContaining([...tests, ...READERS.programs]),
    });
    expect(JSON.stringify(scope)).not.toContain('.slow.');
    expect(reasons).toContain('    tests of its planted bugs: quoted');
    expect(advice).toContain('    .ci/release manual');
  });

  it('is everything if the reach of one file is unknown', () => {
    const { scope, reasons } = planFor('lib/mail/send.ts', 'package.json');
    expect(scope).toBe('everything');
    expect(reasons).toContain('  package.json: it may be configuration');
  });

  it('is everything without a difference, and without an answer from git', () => {
    expect(planFor().scope).toBe('everything');
    expect(plan({ kind: 'unknown', reason: 'git is missing' }, TREE)).toMatchObject({
      scope: 'everything',
      reasons: [expect.stringContaining('because git is missing')],
    });
  });

  it('says how to run the slow tests that are close to the change', () => {
    const path = 'test/unit/mail/crowd.slow.test.ts';
    expect(planFor(path).advice).toContain(`  npm run test:slow -- ${path}`);
    expect(planFor('lib/mail/send.ts').advice).toContain(
      `  npm run test:slow -- ${path} test/unit/mail/queue/retry.slow.test.ts`,
    );
    expect(planFor('test/simulation/world.ts').advice.join()).toContain('long.slow.test.ts');
  });

  it("names the slow tests in all subfolders of a source's feature", () => {
    const paths = ['lib/extras/post/sort/bins.ts'];
    const { advice } = plan({ kind: 'known', base: 'abc', paths, altersImports: true }, NESTED);
    const slow = ['sort/crowd', 'carry/fleet'].map(
      (name) => `test/unit/extras/post/${name}.slow.test.ts`,
    );
    expect(advice).toContain(`  npm run test:slow -- ${slow.join(' ')}`);
  });
});

describe('the tests of a file', () => {
  it('are listed by their paths, the closest first, with the slow ones', () => {
    expect(describeTests('lib/extras/post/sort/bins.ts', NESTED)).toEqual([
      'lib/extras/post/sort/bins.ts',
      '  unit tests of its folder:',
      '    test/unit/extras/post/sort/bins.test.ts',
      '    test/unit/extras/post/sort/crowd.slow.test.ts',
      '  tests of its planted bugs:',
      '    test/unit/extras/post/carry/fleet.slow.test.ts',
      '  other unit tests near it:',
      '    test/unit/extras/post/post.test.ts',
      '    test/unit/extras/post/carry/van.test.ts',
      '    test/unit/extras/post/carry/fleet.slow.test.ts',
      '  tests that name its path:',
      '    test/recipes/comments.test.ts',
    ]);
  });

  it('are listed although a change of the file runs everything', () => {
    expect(describeTests('infra/table.ts', NESTED)).toEqual([
      'infra/table.ts',
      '  tests that import it:',
      '    test/stack/table.slow.test.ts',
      '  A change of it runs all of `npm test`, because no fast test is known to guard it.',
    ]);
  });
});

describe('a planted bug that npm test has found', () => {
  function missedIfFoundBy(test: string) {
    const assertionResults = [{ status: 'passed', meta: { planted: ['sent-twice'] } }];
    return findMissedBugs({ testResults: [{ name: `/r/${test}`, assertionResults }] }, TREE, '/r');
  }

  it('is missed only if its control is not chosen, as when a test computes the name', () => {
    const found = ['sent-twice'];
    expect(missedIfFoundBy('test/unit/api/quoted.test.ts')).toEqual({ found, missed: [] });
    expect(missedIfFoundBy('test/unit/fax/send.test.ts')).toEqual({ found, missed: found });
  });
});
