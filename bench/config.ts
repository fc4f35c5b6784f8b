/**
 * Measures how fast a configuration change reaches every process, and what it costs:
 *
 *   npm run bench -- config                  all sections
 *   npm run bench -- config spread           one of them
 *   npm run bench -- config --quick          takes seconds, to check that everything works
 *   npm run bench -- config --output FILE    also writes JSON to a file
 *
 * Exits with 1 if a target is missed. A quick run says which ones it can't judge.
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { arrival } from './config/arrival.ts';
import { cachedReads } from './config/cached-reads.ts';
import { convergence } from './config/convergence.ts';
import { firstGet, secondConnection } from './config/first-get.ts';
import { runReader } from './config/reader.ts';
import { costs, hints, publishers, spread, versions } from './config/sections.ts';

const [, , role, work] = process.argv;
if (role === '--worker') await runReader(JSON.parse(work ?? '{}'));
else {
  const sections = [
    costs,
    spread,
    hints,
    publishers,
    versions,
    firstGet,
    secondConnection,
    cachedReads,
    convergence,
    arrival,
  ];
  await runBenchmark('config', sections);
}
