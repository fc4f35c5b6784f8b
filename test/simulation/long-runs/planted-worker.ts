import { EXPLORED, SINGLE_FAULTS, type SmallWorld } from '../explorer/catalogue.ts';
import { type ExecutionError, explore } from '../explorer/explore.ts';
import { EVERY_WORKLOAD } from '../simulator/catalogue.ts';
import { runSeed } from '../simulator/run.ts';
import { LONG_RUN_OPERATIONS } from '../simulator/transactions/workload.ts';
import type { Search } from './planted.ts';
import type { Detection } from './planted-report.ts';

/**
 * Searches for a failure in the library that it is bundled with, which has a planted bug, and
 * prints the first one. Its argument is a {@link Search}.
 */
const OPERATIONS = 800;

Error.stackTraceLimit = 0;
const search = JSON.parse(process.argv[2] ?? '{}') as Search;
console.log(JSON.stringify((await firstSeed()) ?? (await firstWorld()) ?? null));
process.exit(0);

async function firstSeed(): Promise<Detection | undefined> {
  for (let seed = 1; seed <= search.seeds; seed += 1) {
    for (const workload of search.workloads) {
      const check = await failureOfSeed(workload, seed);
      if (check !== undefined) return { kind: 'seed', workload, seed, check };
    }
  }
  return undefined;
}

async function failureOfSeed(name: string, seed: number): Promise<string | undefined> {
  const workload = EVERY_WORKLOAD[name];
  if (workload === undefined) throw new RangeError(`no workload is called ${name}`);
  const operations = name === 'transactions' ? LONG_RUN_OPERATIONS : OPERATIONS;
  const { failure } = await runSeed({ seed, operations, workload });
  // Drop the name of the lock or name.
  return failure?.name.replace(/ (of|at) .*/, '');
}

/** Runs a few executions of each scenario with two clients and one fault. */
async function firstWorld(): Promise<Detection | undefined> {
  for (const primitive of search.worlds) {
    const worlds: readonly SmallWorld[] = EXPLORED[primitive]('two', SINGLE_FAULTS);
    for (const { title, run } of worlds) {
      try {
        await explore(run, { limit: search.executions });
      } catch (error) {
        const { execution } = error as ExecutionError;
        return { kind: 'world', primitive, title, execution };
      }
    }
  }
  return undefined;
}
