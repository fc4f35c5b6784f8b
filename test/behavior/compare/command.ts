/** Compares two versions in several processes, and fails if a scenario differs. */
import { oneOf, readSettings, refuse } from '../../commands/program.ts';
import { quickBundle } from '../../simulation/fast-platform/quick-bundle.ts';
import type { CompareJob, ResultOf, WeighJob } from '../../simulation/long-runs/jobs.ts';
import { runJobs } from '../../simulation/long-runs/pool.ts';
import { RELEASES } from '../../support/git/releases.ts';
import { folderOf, stretchesOf } from '../intended/baseline.ts';
import { describeDifference, describeFinding, listDifferences } from './report.ts';
import { PROGRAM_NAMES, programOf, programsOf, SAMPLE, scenarioIds } from './scenario.ts';
import type { Pair } from './versions.ts';

const PRINTED_MAX = 5;

const settings = readSettings('compare');
const { from, to, processes } = settings;
const ids = settings.scenarios.length > 0 ? settings.scenarios : drawIds();
const unknown = ids.find((id) => programOf(id) === undefined);
if (unknown !== undefined) refuse(`'${unknown}' is no scenario, such as once/1/17.`);

for (const pair of [...(settings.isWhole ? stretchesOf() : []), { from, to }]) {
  if (!(await (settings.weighs ? weighAll(pair) : compareAll(pair)))) process.exitCode = 1;
}

function drawIds(): string[] {
  const programs =
    settings.programs?.map((name) => oneOf('program', name, PROGRAM_NAMES)) ??
    programsOf(RELEASES.filter((each) => each === from || each === to));
  const { seeds, count = SAMPLE.length } = settings;
  return seeds.flatMap((seed) => scenarioIds(seed, count, programs));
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
