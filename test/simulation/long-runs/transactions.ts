import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { currentCommit } from '../../support/git/commit.ts';
import { wholeNumber } from '../../support/runner/whole-number.ts';
import { quickBundle } from '../fast-platform/quick-bundle.ts';
import { addAll } from '../simulator/tally.ts';
import { FAULTS } from '../simulator/transactions/faults.ts';
import { LONG_RUN_OPERATIONS } from '../simulator/transactions/workload.ts';
import type { SimulateJob } from './jobs.ts';
import { runJobs } from './pool.ts';
import { REAL_ENGINES, type RealEngine, runOnEndpoint } from './real-engines.ts';
import type { TransactionReport } from './real-time.ts';

/**
 * Runs transactions with random faults, in virtual time and on real engines over HTTP. Writes the
 * results to `contributing/proof/transactions.json`. Fails if it finds a failure, or if a kind
 * of fault never happened.
 */
const USAGE = `npm run proof:transactions -- [--runs N] [--steps N] [--processes N] [--no-write]
                              [--first-seed N] [--endpoint URL [--serial]]

--runs       seeds of the simulator's workload (1,500); --storms is an alias
--first-seed where the seeds begin (1)
--steps      how many in each run on a real engine (2,000)
--processes  how many to run at once (one a core)
--endpoint   runs one run on the DynamoDB or emulator at this address, and nothing else
--serial     sends it one request at a time
--no-write   leaves contributing/proof/transactions.json as it is`;

const PATH = 'contributing/proof/transactions.json';
const RUNS_PER_JOB = 25;

const { values } = parseArgs({
  options: {
    runs: { type: 'string' },
    storms: { type: 'string' },
    'first-seed': { type: 'string', default: '1' },
    steps: { type: 'string', default: '2000' },
    processes: { type: 'string', default: String(availableParallelism()) },
    endpoint: { type: 'string' },
    serial: { type: 'boolean', default: false },
    'no-write': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const steps = wholeNumber('--steps', values.steps);
const firstSeed = wholeNumber('--first-seed', values['first-seed']);
if (values.help) console.log(USAGE);
else process.exitCode = (await prove()) ? 0 : 1;

async function prove(): Promise<boolean> {
  if (values.endpoint !== undefined) {
    const { endpoint, serial: isSerial } = values;
    return isGood(endpoint, await runOnEndpoint(endpoint, { seed: firstSeed, steps, isSerial }));
  }
  const commit = currentCommit();
  const virtual = await timed('virtual time', runInVirtualTime);
  for (const { name, unavailable } of REAL_ENGINES) {
    if (unavailable !== undefined) console.log(`Not run: ${name}: ${unavailable}`);
  }
  const engines = REAL_ENGINES.filter(({ unavailable }) => unavailable === undefined);
  const real = engines.map((engine) => timed(engine.name, () => runOnEngine(engine)));
  const found = [virtual, ...(await Promise.all(real))];
  const date = new Date().toISOString().slice(0, 10);
  const proof = { date, commit, node: process.version, found };
  if (!values['no-write']) writeFileSync(PATH, `${JSON.stringify(proof, null, 2)}\n`);
  const goods = found.map(({ place, ...report }) => isGood(place, report));
  const missing = FAULTS.filter((fault) => virtual.traffic[fault] === undefined);
  if (missing.length > 0) console.error(`never came: ${missing.join(', ')}`);
  return goods.every((each) => each) && missing.length === 0;
}

async function timed(place: string, run: () => Promise<TransactionReport>) {
  const beganMs = performance.now();
  const report = await run();
  return { place, seconds: Math.round((performance.now() - beganMs) / 1_000), ...report };
}

/** Runs several runs at once, because clients mostly wait for each other. */
async function runOnEngine({ start, isSerial = false }: RealEngine): Promise<TransactionReport> {
  const seeds = [firstSeed, firstSeed + 1, firstSeed + 2];
  const reports = seeds.map(async (seed) => {
    const { endpoint, stop } = await start();
    try {
      return await runOnEndpoint(endpoint, { seed, steps, isSerial });
    } finally {
      await stop();
    }
  });
  return sumOf(await Promise.all(reports));
}

async function runInVirtualTime(): Promise<TransactionReport> {
  const runs = wholeNumber('--runs', values.runs ?? values.storms ?? 1_500);
  const lastSeed = firstSeed + runs - 1;
  const jobs: SimulateJob[] = [];
  for (let fromSeed = firstSeed; fromSeed <= lastSeed; fromSeed += RUNS_PER_JOB) {
    const toSeed = Math.min(lastSeed, fromSeed + RUNS_PER_JOB - 1);
    jobs.push({
      kind: 'simulate',
      workload: 'transactions',
      fromSeed,
      toSeed,
      operations: LONG_RUN_OPERATIONS,
      repeatEvery: RUNS_PER_JOB,
    });
  }
  const results: TransactionReport[] = [];
  await runJobs(jobs, {
    program: await quickBundle('test/simulation/long-runs/serve.ts'),
    processes: wholeNumber('--processes', values.processes),
    minutesMax: Number.POSITIVE_INFINITY,
    choose: ([first]) => first,
    onDelivery: ({ result: { tally, failures } }) =>
      results.push({ traffic: tally.traffic, failures }),
  });
  return sumOf(results);
}

function sumOf(reports: readonly TransactionReport[]): TransactionReport {
  const traffic = {};
  for (const report of reports) addAll(traffic, report.traffic);
  return { traffic, failures: reports.flatMap(({ failures }) => failures) };
}

/** Prints a report. Returns true if there is no failure. */
function isGood(place: string, report: TransactionReport): boolean {
  console.log(place, report);
  return report.failures.length === 0 && (report.traffic.committed ?? 0) > 0;
}
