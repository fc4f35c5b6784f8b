import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { currentCommit } from '../../support/git/commit.ts';
import { releasesOfBuild } from '../../support/git/release-sample.ts';
import { RELEASES } from '../../support/git/releases.ts';
import { wholeNumber } from '../../support/runner/whole-number.ts';
import { quickBundle } from '../fast-platform/quick-bundle.ts';
import type { ResultOf } from './jobs.ts';
import { type Entry, Journal, jobsLeft, withoutFailures } from './journal.ts';
import { EXECUTIONS_PER_WORLD, nextJob, type ProofJob, partOfJob, planProof } from './plan.ts';
import { runJobs } from './pool.ts';
import { commandOf, jsonOf, type Published, publishedOf } from './published.ts';
import { addJobLeft, addResult, isEmpty, type PartReport, tableOf, totalsOf } from './report.ts';
import type { Delivery } from './worker.ts';

/**
 * Runs many seeds of the simulator and all executions of small scenarios. Prints a table of the
 * parts. In `contributing/proof/simulations.json`, replaces the total of each workload and
 * primitive that has run, and keeps the others. With `--resume`, parts of separate runs meet in the
 * journal.
 */
const USAGE = `npm run proof -- [--part NAME]... [--scale N] [--minutes N] [--processes N]
                 [--executions N] [--first-seed N] [--sample] [--resume] [--no-write]

--part       runs only this part, such as "simulate lock" or "explore election"
--scale      how much of the full size to run (1)
--executions most executions of each small scenario (${EXECUTIONS_PER_WORLD})
--first-seed where the seeds of each workload begin (1)
--sample     runs beside the releases that .ci/release chooses for the first seed (beside all)
--minutes    begins nothing new after this time (90), and fails if a part has not begun
--processes  how many to run at once (one a core)
--resume     adds to the proof that was run last, and leaves out what it has done
--no-write   leaves contributing/proof/simulations.json as it is`;

const PROOF_PATH = 'contributing/proof/simulations.json';
const JOURNAL_PATH = '.build/proof/journal.jsonl';

const { values } = parseArgs({
  options: {
    part: { type: 'string', multiple: true },
    scale: { type: 'string', default: '1' },
    executions: { type: 'string', default: `${EXECUTIONS_PER_WORLD}` },
    'first-seed': { type: 'string', default: '1' },
    minutes: { type: 'string', default: '90' },
    processes: { type: 'string', default: String(availableParallelism()) },
    sample: { type: 'boolean', default: false },
    resume: { type: 'boolean', default: false },
    'no-write': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const scale = Number(values.scale);
const executions = Number(values.executions);
const firstSeed = wholeNumber('--first-seed', values['first-seed']);
const processes = wholeNumber('--processes', values.processes);
const minutesMax = Number(values.minutes);
const releases = values.sample ? releasesOfBuild(firstSeed) : RELEASES;
const jobs = planProof(scale, { executionsPerWorld: executions, firstSeed, releases }).filter(
  (job) => values.part?.includes(partOfJob(job)) ?? true,
);
const planned = new Set(jobs.map(partOfJob));
const unknownPart = values.part?.find((name) => !planned.has(name));
if (values.help || !(scale > 0 && executions > 0 && minutesMax >= 0) || jobs.length === 0) {
  console.log(USAGE);
  process.exitCode = values.help ? 0 : 2;
} else if (unknownPart !== undefined) {
  console.error(`The proof has no part '${unknownPart}'.\n\n${USAGE}`);
  process.exitCode = 2;
} else {
  process.exitCode = report(await prove()) ? 0 : 1;
}

async function prove(): Promise<ReadonlyMap<string, PartReport>> {
  const circumstances = {
    commit: currentCommit(),
    command: commandOf(process.argv.slice(2)),
    date: new Date().toISOString().slice(0, 10),
  };
  const parts = new Map<string, PartReport>();
  const add = (entry: Entry) => addResult(parts, partOfJob(entry.result.job), entry);
  const journal = new Journal(JOURNAL_PATH);
  if (!values.resume) journal.clear();
  const known = withoutFailures(journal.entries());
  for (const entry of known) add(entry);
  const onDelivery = (delivery: Delivery<ResultOf<ProofJob>>) => {
    const entry = { ...delivery, ...circumstances };
    journal.add(entry);
    add(entry);
    for (const failure of delivery.result.failures) console.error(`\n${failure}`);
    process.stdout.write('.');
  };
  const choose = (waiting: readonly ProofJob[]) =>
    nextJob(waiting, scale, (primitive) => {
      const part = parts.get(`explore ${primitive}`);
      return part?.kind === 'exploration' ? part.executions : 0;
    });
  const program = await quickBundle('test/simulation/long-runs/serve.ts');
  const options = { program, processes, minutesMax, choose, onDelivery };
  const left = await runJobs(jobsLeft(jobs, known), options);
  // Don't count jobs that are no longer needed.
  const wanted = left.filter((job) => choose([job]) !== undefined);
  for (const job of wanted) addJobLeft(parts, job);
  return parts;
}

/**
 * Prints and saves the proof. False if anything failed, a planned part is empty, or a kind of fault
 * never happened in a run of all parts.
 */
function report(parts: ReadonlyMap<string, PartReport>): boolean {
  const proof = { parts: Object.fromEntries(parts) };
  const totals = totalsOf(proof);
  console.log('');
  console.table(tableOf(proof));
  console.log(totals);
  const minutes = (performance.now() / 60_000).toFixed(1);
  console.log(`${minutes} minutes in ${values.processes} processes, Node ${process.version}`);
  const empty = [...planned].filter((name) => isEmpty(parts.get(name)));
  if (empty.length > 0) {
    // Saving would replace the published results of these parts with nothing.
    const more = empty.length > 10 ? `; and ${empty.length - 10} more parts` : '';
    console.error(`Nothing was checked in: ${empty.slice(0, 10).join('; ')}${more}`);
    console.error('Go on with --resume, allow more --minutes, or choose a smaller --scale.');
    return false;
  }
  if (!values['no-write']) publish(publishedOf(proof));
  // One workload can't meet every fault. For example, some send no read that can be stale.
  const lacksFault = values.part === undefined && totals.faultsNotHit.length > 0;
  return totals.failures === 0 && !lacksFault;
}

function publish(totals: Published): void {
  const known: Published = existsSync(PROOF_PATH)
    ? JSON.parse(readFileSync(PROOF_PATH, 'utf8'))
    : {};
  writeFileSync(PROOF_PATH, jsonOf({ ...known, ...totals }));
}
