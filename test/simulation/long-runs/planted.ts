import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { bundlePlanted } from '../../mutation/load.ts';
import { locate } from '../../mutation/locate.ts';
import type { Mutant } from '../../mutation/mutant.ts';
import { MUTANTS } from '../../mutation/mutants.ts';
import { currentCommit } from '../../support/commit.ts';
import { runProcess } from '../../support/processes.ts';
import { QUICK } from '../fast-platform/quick-bundle.ts';
import { type Detection, isDetection, type Row, summaryOf } from './planted-report.ts';
import { NODE_FLAGS } from './pool.ts';
import { everywhere, type Territory, territoryOf } from './territory.ts';

/**
 * Measures how fast the simulator and the explorer find each planted bug: `npm run proof:planted`.
 * Writes `docs/proof/planted.json` and its summary. Fails if a bug is found by neither of them nor
 * by a directed test, or if they find a failure in the original library. With `--missing`, it
 * searches only for the bugs that the data lacks.
 */

export interface Search extends Territory {
  readonly seeds: number;
  /** Number of executions per scenario. */
  readonly executions: number;
}

const DATA_PATH = 'docs/proof/planted.json';
const SUMMARY_PATH = 'docs/proof/planted.md';
const WORKER = 'test/simulation/long-runs/planted-worker.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '10' },
    executions: { type: 'string', default: '300' },
    seconds: { type: 'string', default: '120' },
    processes: { type: 'string', default: '2' },
    missing: { type: 'boolean', default: false },
  },
});

const [seeds, executions] = [Number(values.seeds), Number(values.executions)];
const kept: readonly Row[] = values.missing ? JSON.parse(readFileSync(DATA_PATH, 'utf8')) : [];

// Read at the start, because the run takes a while.
const commit = currentCommit();
const date = new Date().toISOString().slice(0, 10);
process.exitCode = (await prove()) ? 0 : 1;

async function prove(): Promise<boolean> {
  const control = await watch(undefined, everywhere());
  if (control !== undefined) {
    console.error('The search must pass without a bug, within --seconds. It ended with:', control);
    return false;
  }
  const waiting: Mutant[] = [...MUTANTS];
  const rows: Row[] = [];
  const work = async () => {
    for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
      rows.push(await rowOf(mutant));
      process.stdout.write('.');
    }
  };
  await Promise.all(Array.from({ length: Number(values.processes) }, work));
  rows.sort((one, other) => one.bug.localeCompare(other.bug));
  const unseen = rows.filter(
    ({ detection, tests }) => !isDetection(detection) && tests.length === 0,
  );
  for (const { bug } of unseen) console.error(`nothing notices ${bug}`);
  writeFileSync(DATA_PATH, `[\n${rows.map((row) => JSON.stringify(row)).join(',\n')}\n]\n`);
  writeFileSync(SUMMARY_PATH, summaryOf(rows));
  console.log(`\n${summaryOf(rows)}`);
  return unseen.length === 0;
}

async function rowOf(mutant: Mutant): Promise<Row> {
  const known = kept.find(({ bug }) => bug === mutant.name);
  return {
    bug: mutant.name,
    mistake: mutant.realBug,
    tests: directedTests(mutant.name),
    detection: known?.detection ?? (await detect(mutant)),
    run: known?.run ?? { commit, date, seeds, executions },
  };
}

async function detect(mutant: Mutant): Promise<Row['detection']> {
  // Code that has moved to a folder without a territory is still run by the same workloads.
  const territory = territoryOf(locate(mutant)) ?? territoryOf(mutant.file);
  if (territory === undefined) return 'not covered';
  const found = await watch(mutant, territory);
  return typeof found === 'object' ? found : 'not noticed';
}

/** Searches in a separate process, because a bug can cause an endless loop. */
async function watch(
  mutant: Mutant | undefined,
  territory: Territory,
): Promise<Detection | 'timeout' | undefined> {
  const path = await bundlePlanted(WORKER, 'planted-sim', mutant?.name, QUICK);
  const search: Search = { ...territory, seeds, executions };
  const options = { timeout: Number(values.seconds) * 1_000, killSignal: 'SIGKILL' } as const;
  const args = [...NODE_FLAGS, path, JSON.stringify(search)];
  const { code, stdout } = await runProcess(process.execPath, args, options);
  if (code === 0) return (JSON.parse(stdout) as Detection | null) ?? undefined;
  if (code === options.killSignal) return 'timeout';
  const workload = territory.workloads.join(', ');
  return { kind: 'seed', workload, seed: 1, check: 'an unhandled error' };
}

/** Tests and regression seeds that name the bug. */
function directedTests(name: string): readonly string[] {
  return testFiles()
    .filter(([, text]) => text.includes(`'${name}'`) || text.includes(`"${name}"`))
    .map(([path]) => path);
}

let files: readonly (readonly [string, string])[] | undefined;

function testFiles(): readonly (readonly [string, string])[] {
  files ??= readdirSync('test', { recursive: true, encoding: 'utf8' })
    .filter((path) => /(\.ts|seeds\.json)$/.test(path) && !path.startsWith('mutation'))
    .map((path) => [path, readFileSync(join('test', path), 'utf8')] as const);
  return files;
}
