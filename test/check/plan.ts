/** Turns the changed files into the work of `npm run check`, and into its account of that work. */
import type { Changes } from './changes.ts';
import {
  type Choice,
  choose,
  type Guard,
  isFast,
  isPage,
  isSource,
  testsOf,
  testsOfFeature,
} from './choose.ts';
import { commandOf, findRows, ROWS, type Row } from './deserved.ts';
import type { Tree } from './tree.ts';

export interface Plan {
  /** The files whose style is checked, and the test files to run. */
  readonly scope:
    | 'everything'
    | {
        readonly files: readonly string[];
        readonly tests: readonly string[];
        readonly altersImports: boolean;
      };
  /** Lines that say what was chosen, and why. */
  readonly reasons: readonly string[];
  /** Lines that say what to run afterwards. */
  readonly advice: readonly string[];
}

type ChoiceOfFile = Choice & { readonly path: string };

export function plan(changes: Changes, tree: Tree): Plan {
  if (changes.kind === 'unknown') return planWithoutFiles(changes.reason);
  const { base, paths, altersImports } = changes;
  // The change may already be a commit of `main`, so an empty difference proves nothing.
  if (paths.length === 0) return planWithoutFiles('no file differs from `main`');

  const choices = paths.map((path) => ({ path, ...choose(path, tree) }));
  const heading = `Changed since ${base.slice(0, 8)} of \`main\`: ${count(paths, 'file')}.`;
  const { certain, possible } = findRows(paths);
  const advice = advise(certain, possible);
  const unclear = choices.filter(({ kind }) => kind === 'everything');
  if (unclear.length > 0) {
    const reasons = [heading, ...unclear.flatMap(explain), 'So everything runs, as in `npm test`.'];
    return { scope: 'everything', reasons, advice };
  }

  const tests = testsOf(choices).filter(isFast);
  const all = tree.programs.filter(({ path }) => isFast(path));
  const total = `Chosen: ${tests.length} of ${count(all, 'fast test file')}.`;
  const slow = listSlowTests(choices, tree);
  if (slow.length > 0) {
    const command = `  npm run test:slow -- ${slow.join(' ')}`;
    advice.unshift('These slow tests are close to the change, and have not run:', command);
  }
  const reasons = [heading, ...choices.flatMap(explain), total];
  return { scope: { files: paths, tests, altersImports }, reasons, advice };
}

/** Lists the slow tests of a source's feature, and all that use another changed file. */
function listSlowTests(choices: readonly ChoiceOfFile[], tree: Tree): string[] {
  const close = choices.flatMap((choice) => {
    if (isPage(choice.path)) return [];
    return isSource(choice.path) ? testsOfFeature(choice.path, tree) : testsOf([choice]);
  });
  return [...new Set(close)].filter((test) => test.endsWith('.slow.test.ts'));
}

function planWithoutFiles(reason: string): Plan {
  const reasons = [`Everything runs, as in \`npm test\`, because ${reason}.`];
  return { scope: 'everything', reasons, advice: advise([], ROWS) };
}

function explain(choice: ChoiceOfFile): string[] {
  if (choice.kind === 'everything') return [`  ${choice.path}: ${choice.reason}`];
  return [`  ${choice.path}`, ...choice.guards.flatMap(explainGuard)];
}

const NAMES_MAX = 4;

function explainGuard({ reason, tests }: Guard): string[] {
  const names = tests.filter(isFast).map((test) => test.replace(/^.*\/|\.test\.ts$/g, ''));
  if (names.length === 0) return [];
  const rest = names.length > NAMES_MAX ? `, and ${names.length - NAMES_MAX} more` : '';
  return [`    ${reason}: ${names.slice(0, NAMES_MAX).join(', ')}${rest}`];
}

function advise(certain: readonly Row[], possible: readonly Row[]): string[] {
  const list = (heading: string, rows: readonly Row[]) =>
    rows.length === 0
      ? []
      : [heading, ...rows.flatMap((row) => [`  ${row.subject}:`, `    ${commandOf(row)}`])];
  return [
    'Every change must pass `.ci/run`.',
    ...list('This one also deserves, as a change to', certain),
    ...list('Run more only if you have changed', possible),
  ];
}

function count(items: readonly unknown[], noun: string): string {
  return `${items.length} ${noun}${items.length === 1 ? '' : 's'}`;
}
