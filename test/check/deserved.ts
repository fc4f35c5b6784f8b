/** Says which longer checks a change deserves, besides `.ci/run`. */

/** A kind of change, and the checks that find its faults. */
export interface Row {
  readonly subject: string;
  /** Files whose every change is of this kind. */
  readonly files: RegExp;
  /** Files where only the author can tell whether a change is of this kind. */
  readonly perhaps?: RegExp;
  /** Parts of `.ci/release`. */
  readonly parts: readonly string[];
  /** Filters for `npm run test:slow`. */
  readonly slowTests?: readonly string[];
}

const anyOf = (...beginnings: string[]) => new RegExp(`^(${beginnings.join('|')})`);
const PACKAGE = anyOf('(lib|functions|infra|tools)/');

export const ROWS: readonly Row[] = [
  {
    subject: 'the protocol of holds, locks, elections, or sessions',
    files: anyOf('lib/core/(hold|holdable|work)/', 'lib/(locks|election)/'),
    parts: ['slow', 'holds', 'programs', 'proof'],
  },
  {
    subject: 'how calls end: timeouts, close(), nested calls, the handler wrapper',
    files: anyOf(
      'lib/core/(scope|work|lambda|runtime)/',
      'lib/api/(closing|holdfast)\\.',
      'lib/integrations/web-adapter/',
      'test/integration/runtime-client/',
    ),
    perhaps: anyOf('lib/'),
    parts: ['programs', 'runtime-client', 'compatibility'],
  },
  { subject: 'transactions', files: anyOf('lib/transaction/'), parts: ['transactions'] },
  {
    subject: 'another primitive, or the number of requests that something takes',
    files: anyOf('lib/(config|extras|group|naming)/', 'lib/locks/claims/', 'lib/core/watch/'),
    perhaps: anyOf('lib/'),
    parts: ['slow', 'proof'],
  },
  {
    subject: 'rows, exports, options, or flags',
    files: anyOf(
      '(lib|functions|infra)/(.*[/-])?(rows?|statements|index|options)\\.ts',
      'lib/api/',
      'lib/core/table/(codec|format-0|key-names|schema)\\.',
      'tools/cli/(program|parsing/guesses|commands/.*/(declare|options))\\.ts',
      'test/release/compatibility/',
    ),
    perhaps: PACKAGE,
    parts: ['compatibility'],
  },
  {
    subject: 'the console, the command line, or hints',
    files: anyOf('tools/(admin|cli|console)/', 'lib/integrations/mqtt/', 'lib/.*[/-]hints\\.ts'),
    parts: ['tools'],
    slowTests: ['integration/processes'],
  },
  {
    subject: 'an engine, or the local table',
    files: anyOf('lib/core/table/', 'lib/local/', 'lib/testing/emulator/'),
    parts: [],
    slowTests: ['conformance', 'twin-engines'],
  },
  {
    subject: 'the stack or its functions',
    files: anyOf('(infra|functions|templates)/', 'test/stack/(deploy|moto)/'),
    parts: ['sweep', 'deploy', 'verify-aws', 'compatibility'],
  },
  {
    subject: 'holdfast verify, or npm run verify:aws',
    files: anyOf(
      'tools/(admin/verify/|cli/(commands/diagnostics/)?verify|verify-aws/)',
      'test/stack/account/',
    ),
    parts: ['verify-aws'],
  },
  {
    subject: "packaging, dependencies, or the README's commands",
    files: anyOf(
      'package(-lock)?\\.json',
      'scripts/(build-|bundle|finish-|tsconfig)',
      'test/release/install/',
    ),
    perhaps: anyOf('README\\.md'),
    parts: ['install'],
  },
  {
    subject: "docs/start/cdk-app.md, or the construct's API",
    files: anyOf('docs/start/cdk-app\\.md', 'infra/index\\.ts'),
    perhaps: anyOf('infra/'),
    parts: ['cdk-app'],
  },
  { subject: 'the manual or its site', files: anyOf('docs/', 'README\\.md'), parts: ['manual'] },
  {
    subject: 'code that times or repeats requests',
    files: anyOf('lib/core/request/', 'lib/.*(backoff|poll|retry|loop-turns|socket-pool)'),
    perhaps: anyOf('(lib|functions)/'),
    parts: ['sweep', 'bench-limits', 'bench-load'],
  },
  { subject: 'a benchmark', files: anyOf('bench/'), parts: ['bench', 'bench-limits'] },
  {
    subject: 'the simulator, a checker, or a planted bug',
    files: anyOf('test/(simulation|mutation)/(?!README)'),
    parts: ['planted', 'proof'],
  },
  {
    subject: 'the flags of the long checks',
    files: anyOf('test/commands/'),
    parts: [],
    slowTests: ['long-runs/commands'],
  },
];

/** Finds the rows that apply to changed files, and the others that may apply. */
export function findRows(paths: readonly string[]): { certain: Row[]; possible: Row[] } {
  const certain = ROWS.filter(({ files }) => paths.some((path) => files.test(path)));
  const possible = ROWS.filter(
    (row) => !certain.includes(row) && paths.some((path) => row.perhaps?.test(path)),
  );
  return { certain, possible };
}

export function commandOf({ parts, slowTests }: Row): string {
  const commands = parts.length > 0 ? [`.ci/release ${parts.join(' ')}`] : [];
  if (slowTests !== undefined) commands.push(`npm run test:slow -- ${slowTests.join(' ')}`);
  return commands.join(' && ');
}
