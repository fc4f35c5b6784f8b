/** Compares two versions in several processes, and fails if a scenario differs. */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { quickBundle } from '../../simulation/fast-platform/quick-bundle.ts';
import type { CompareJob, ResultOf, WeighJob } from '../../simulation/long-runs/jobs.ts';
import { runJobs } from '../../simulation/long-runs/pool.ts';
import { LATEST_RELEASE, RELEASES } from '../../support/git/releases.ts';
import { type Built, folderOf, isCommit, stretchesOf } from '../intended/baseline.ts';
import { describeDifference, describeFinding, listDifferences } from './report.ts';
import { PROGRAM_NAMES, programOf, programsOf, SAMPLE, scenarioIds } from './scenario.ts';
import type { Pair, Version } from './versions.ts';

const USAGE = `npm run compare -- [--from VERSION] [--to VERSION] [--seed N] [--count N]
                   [--programs NAMES] [--processes N] [--weigh] [SCENARIO]...

Without --from and --to, checks that only the intended changes have changed behavior since the
latest release. A version is a release, or a commit such as @1a2b3c4d.

--from       the earlier version (baseline, which is the last intended change;
             with --weigh, the latest release)
--to         the later version (today, which is the working tree)
--seed       decides the scenarios (1)
--count      number of scenarios (${SAMPLE.length}, which is the sample of every build)
--programs   only some of: ${PROGRAM_NAMES.join(',')}
--processes  how many to run at once (one a core)
--weigh      allows differences, and fails only where users are worse off
SCENARIO     repeats a scenario that a run has printed, such as once/1/17`;
const PRINTED_MAX = 5;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    from: { type: 'string' },
    to: { type: 'string' },
    seed: { type: 'string', default: '1' },
    count: { type: 'string', default: String(SAMPLE.length) },
    programs: { type: 'string' },
    processes: { type: 'string', default: String(availableParallelism()) },
    weigh: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const from = (values.from ?? (values.weigh ? LATEST_RELEASE : 'baseline')) as Built;
const to = (values.to ?? 'today') as Version;
const versions = to === 'today' ? [from] : [from, to];
const processes = Number(values.processes);
const programs =
  values.programs?.split(',') ?? programsOf(RELEASES.filter((each) => versions.includes(each)));
const ids =
  positionals.length > 0 ? positionals : scenarioIds(values.seed, Number(values.count), programs);
const isValid =
  versions.every((each) => each === 'baseline' || isCommit(each) || RELEASES.includes(each)) &&
  processes >= 1 &&
  ids.length > 0 &&
  ids.every(programOf);

if (values.help) {
  console.log(USAGE);
} else if (isValid) {
  const isWhole = values.from === undefined && values.to === undefined && !values.weigh;
  for (const pair of [...(isWhole ? stretchesOf() : []), { from, to }]) {
    if (!(await (values.weigh ? weighAll(pair) : compareAll(pair)))) process.exitCode = 1;
  }
} else {
  console.error(USAGE);
  process.exitCode = 2;
}

async function runAll<Some extends CompareJob | WeighJob>(
  { from, to }: Pair,
  jobs: readonly Some[],
): Promise<ResultOf<Some>[]> {
  for (const version of [from, to]) if (version !== 'today') folderOf(version);
  const results: ResultOf<Some>[] = [];
  let seconds = 0;
  await runJobs(jobs, {
    program: await quickBundle('test/simulation/long-runs/serve.ts'),
    processes,
    minutesMax: Infinity,
    choose: ([first]) => first,
    onDelivery({ result, cpuSeconds }) {
      results.push(result);
      seconds += cpuSeconds;
    },
  });
  console.log(`From ${from} to ${to}: ${ids.length} scenarios, ${Math.round(seconds)} s of CPU`);
  return results;
}

/** Returns true if no scenario differs. */
async function compareAll(pair: Pair): Promise<boolean> {
  const results = await runAll(
    pair,
    ids.map((id): CompareJob => ({ kind: 'compare', ids: [id], ...pair })),
  );
  const differences = results.flatMap((result) => result.differences);
  for (const each of differences.slice(0, PRINTED_MAX)) {
    console.log(describeDifference(each, pair));
  }
  const events = results.reduce((sum, result) => sum + result.events, 0);
  console.log(`${events} events are the same, and ${differences.length} scenarios differ.`);
  if (differences.length > 0) console.log(listDifferences(differences));
  return differences.length === 0;
}

/** Returns true if no scenario is worse. */
async function weighAll(pair: Pair): Promise<boolean> {
  const results = await runAll(
    pair,
    ids.map((id): WeighJob => ({ kind: 'weigh', ids: [id], ...pair })),
  );
  const findings = results.flatMap((result) => result.findings);
  for (const finding of findings) console.log(describeFinding(finding));
  console.log(`${findings.length} scenarios are worse.`);
  return findings.length === 0;
}
