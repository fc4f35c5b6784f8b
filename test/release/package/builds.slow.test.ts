import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { RELEASE_ONLY } from '../../support/runner/short-build.ts';
import { temporaryFolder } from '../../support/system/temporary-folder.ts';

const CHECKS = [...readdirSync('.ci/checks'), 'brand-new'];
const STAND_INS = [
  ...['npm', 'program', 'mosquitto', 'chromium', 'zsh', 'fish'].map((name) => `bin/${name}`),
  ...['install-moto', 'install-lambda-runtime'].map((name) => `.ci/${name}`),
  ...CHECKS.map((name) => `.ci/checks/${name}`),
];

/** Logs its call, writes the report that the real command would, and fails if `FAIL` names it. */
const STAND_IN = `#!/bin/sh
call="\${0##*/}\${1:+ $*}"
echo "$call|$HOLDFAST_SHORT_BUILD|$HOLDFAST_SEED$HOLDFAST_SEEDS|$HOLDFAST_PACKAGE$PUBLISH$SEEDS" >> calls
case $call in
  "$FAIL") ;;
  # The parent of a step is timeout, whose parent is the lane.
  "$KILL_LANE") kill -9 $(cut -d ' ' -f 4 /proc/$PPID/stat) ;;
  *'lock --limits --list') echo contention burst && exit ;;
  *'load --list') echo stock && exit ;;
  *--list) exit ;;
esac
case $call in
  "$SILENT") exit ;;
  'npm test') report=test ;;
  *test:slow) report=slow ;;
  compatibility) report=compatibility ;;
esac
echo '{"success":true,"numPassedTests":1,"numFailedTests":0,"testResults":[]}' > ".build/$report-report.json"
[ "$call" != "$FAIL" ]
`;

/** The same for the programs that Node runs. */
const PROGRAMS = ['test/release/package/pack-dist.ts', 'test/release/compatibility/prepare.ts'];
const RUNNER = `import { spawnSync } from 'node:child_process';
import { relative } from 'node:path';
process.exit(spawnSync('bin/program', [relative('.', process.argv[1])]).status);`;

let folder: string;

beforeEach(() => {
  folder = temporaryFolder();
  cpSync('.ci', join(folder, '.ci'), { recursive: true });
  for (const path of [...STAND_INS, 'bench/lock.ts', ...PROGRAMS]) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), PROGRAMS.includes(path) ? RUNNER : STAND_IN, { mode: 0o755 });
  }
});

/** Runs a build in a repository where every command is a stand-in. */
function build(command: string, variables: Record<string, string> = {}) {
  const log = join(folder, 'calls');
  writeFileSync(log, '');
  const env = { PATH: `${folder}/bin:${process.env.PATH}`, ...variables };
  const { status, stdout, stderr } = spawnSync('bash', ['--norc', '-ec', command], {
    cwd: folder,
    env,
    encoding: 'utf8',
  });
  const rows = readFileSync(log, 'utf8')
    .split('\n')
    .map((line) => line.split('|'))
    .filter(([call]) => call !== '' && call !== 'npm --version');
  return {
    status,
    output: stdout + stderr,
    lastLine: stdout.trimEnd().split('\n').at(-1),
    commandForFailed: /To repeat only those: (.*)/.exec(stdout)?.[1],
    calls: rows.map(([call = '']) => call),
    shortFlags: [...new Set(rows.map(([, flag]) => flag))],
    /** The package's path, and what would change a benchmark. */
    settings: [...new Set(rows.map(([, , , setting]) => setting))],
    seeds: [...new Set(rows.map(([, , seed]) => seed))],
  };
}

const SLOW = 'npm run test:slow';
const PACK = 'program test/release/package/pack-dist.ts';
const BENCH = 'npm run --silent bench --';
const IN_FULL = ['lock contention', 'lock burst', 'under-load stock'].map((it) => `${BENCH} ${it}`);
const SHORT_STEPS = ['npm test', 'npm start', PACK, SLOW, 'compatibility', 'planted'];

describe('the short build', () => {
  it('runs its steps without the files of the release, and ends with the counts', () => {
    expect(build('.ci/run')).toMatchObject({
      status: 0,
      calls: expect.arrayContaining(SHORT_STEPS),
      shortFlags: ['true'],
      lastLine: '3 passed, 0 failed',
    });
  });

  it.each(SHORT_STEPS)('fails with the step %s, and still runs the others', (FAIL) => {
    const calls = expect.arrayContaining(SHORT_STEPS);
    expect(build('.ci/run', { FAIL })).toMatchObject({ status: 1, calls });
  });

  it('stops if the packages are not installed', () => {
    const FAIL = 'npm ci --no-progress';
    const lastLine = '0 passed, 0 failed';
    expect(build('.ci/run', { FAIL })).toMatchObject({ status: 1, calls: [FAIL], lastLine });
  });

  it('does not take the report of an earlier build for its own', () => {
    expect(build('.ci/run').status).toBe(0);
    expect(build('.ci/run', { SILENT: SLOW }).status).toBe(1);
  });

  it('uses neither the package nor the dist/ of an earlier build', () => {
    const stale = ['dist/old.js', '.build/holdfast.tgz'].map((path) => join(folder, path));
    for (const path of stale) cpSync('package.json', path);
    const { settings } = build('.ci/run', { HOLDFAST_PACKAGE: '/old.tgz' });
    expect(settings).toEqual([join(realpathSync(folder), '.build/holdfast.tgz')]);
    expect(stale.filter(existsSync)).toEqual([]);
  });

  it('keeps its fixed seeds, whatever the environment says', () => {
    expect(build('.ci/run', { HOLDFAST_SEED: '7', HOLDFAST_SEEDS: '1' }).seeds).toEqual(['']);
  });

  it('leaves only files to the release that exist', () => {
    expect(RELEASE_ONLY.filter((path) => !existsSync(path))).toEqual([]);
  });
});

describe('the release build', () => {
  it('runs every step of the short build and every check once, and leaves no file out', () => {
    const { calls, ...rest } = build('.ci/release', { HOLDFAST_SHORT_BUILD: 'true' });
    const bench = 'npm run bench -- lock --quick';
    expect(calls).toEqual(expect.arrayContaining([...SHORT_STEPS, ...CHECKS, bench, ...IN_FULL]));
    const steps = calls.filter((call) => !call.endsWith(' --list'));
    expect(steps).toEqual([...new Set(steps)]);
    expect(rest).toMatchObject({ status: 0, shortFlags: [''], lastLine: '3 passed, 0 failed' });
    expect(rest.commandForFailed).toBeUndefined();
  });

  it.each(['deploy', 'holds', 'brand-new'])(
    'fails with the check %s, in whichever lane',
    (FAIL) => {
      const output = expect.stringContaining(`\nFAILED: .ci/checks/${FAIL}\n`);
      const commandForFailed = `.ci/release --seed 7 ${FAIL}`;
      expect(build('.ci/release --seed 7', { FAIL })).toMatchObject({
        status: 1,
        output,
        commandForFailed,
      });
    },
  );

  it.each([...IN_FULL, `${BENCH} lock --limits --list`])('fails with %s', (FAIL) => {
    const output = expect.stringMatching(/\nFAILED: ((SEEDS=1 )?npm run bench|listing the)/);
    expect(build('.ci/release bench-limits bench-load', { FAIL })).toMatchObject({
      status: 1,
      output,
    });
  });

  it('gives a part no earlier package, and nothing that shrinks or publishes a benchmark', () => {
    const variables = { HOLDFAST_PACKAGE: '/old.tgz', PUBLISH: '1', SEEDS: '1' };
    const { status, settings } = build('.ci/release compatibility bench-load', variables);
    expect({ status, settings }).toEqual({ status: 0, settings: [''] });
  });

  it('runs only the parts that are named', () => {
    const calls = ['holds', 'proof'];
    expect(build('.ci/release holds proof')).toMatchObject({ status: 0, calls });
    expect(build('.ci/release holds proof', { FAIL: 'holds' })).toMatchObject({ status: 1, calls });
  });

  it('runs the tests whose reports the check of planted bugs reads', () => {
    const { calls } = build('.ci/release planted');
    expect(calls).toEqual(['npm test', SLOW, 'compatibility', 'planted']);
  });

  it.each(['holds no-such-part', '--seed', '--seed x', '--jobs holds'])(
    'refuses %s before it begins',
    (words) => {
      expect(build(`.ci/release ${words}`)).toMatchObject({ status: 2, calls: [] });
    },
  );
});

describe('the workflow', () => {
  interface MatrixEntry {
    part: string;
    seed: number;
    budget: number;
    timeout: number;
  }
  const workflow = (name: string) => parse(readFileSync(`.github/workflows/${name}`, 'utf8'));
  const [onChange, nightly] = [workflow('build.yml'), workflow('nightly.yml')];
  const jobs = { ...nightly.jobs, ...workflow('checks.yml').jobs };

  /** Runs the commands of a job, without the files of earlier jobs. */
  function runJob(name: string, variables: Record<string, string> = {}) {
    rmSync(join(folder, '.build'), { recursive: true, force: true });
    mkdirSync(join(folder, '.build'));
    const steps: { run?: string }[] = jobs[name].steps;
    return build(steps.flatMap(({ run }) => run ?? []).join('\n'), variables);
  }

  function plan(): MatrixEntry[] {
    const GITHUB_OUTPUT = join(folder, '.build/output');
    runJob('plan', { GITHUB_OUTPUT });
    return JSON.parse(readFileSync(GITHUB_OUTPUT, 'utf8').replace(/^jobs=/, ''));
  }

  it('runs all of a release in separate jobs, with one seed, and needs every job for that', () => {
    // A part that runs by itself packs and installs what it needs.
    const whole = build('.ci/release').calls.filter(
      (call) => call !== PACK && !/^(npm ci|install-)/.test(call),
    );
    const runs = plan().map(({ part, seed }) => runJob('release', { PART: part, SEED: `${seed}` }));
    const missedBy = (some: typeof runs) =>
      whole.filter((call) => !some.some(({ calls }) => calls.includes(call)));
    expect(runs.filter(({ status }) => status !== 0)).toEqual([]);
    expect(new Set(runs.flatMap(({ seeds }) => seeds).filter(Boolean)).size).toBe(1);
    expect(missedBy(runs)).toEqual([]);
    for (const run of runs) expect(missedBy(runs.filter((other) => other !== run))).not.toEqual([]);
  });

  it.each(['holds', 'engines'])('fails the job of holds with the check %s', (FAIL) => {
    expect(runJob('release', { PART: 'holds', SEED: '7', FAIL }).status).toBe(1);
  });

  it('publishes only after every job but that of macOS and Windows, and after the parts of a release', () => {
    const needed = ['publish', ...onChange.jobs.publish.needs];
    expect(Object.keys(onChange.jobs).filter((name) => !needed.includes(name))).toEqual([
      'desktop',
    ]);
    expect(onChange.jobs.checks.with.release).toContain(`|| ${onChange.jobs.publish.if}`);
    expect(jobs.plan.if).toBe('inputs.release');
  });
});
