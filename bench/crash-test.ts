/**
 * Measures `stack.crashTest` on three correct handlers, in real time:
 *
 *   npm run bench -- crash-test                 all sections
 *   npm run bench -- crash-test cost            a run, beside a cold start of its bundle
 *   npm run bench -- crash-test release         a whole test, beside the latest release
 *   npm run bench -- crash-test memory          after 30 runs, and after 300
 *   npm run bench -- crash-test false-alarms    twenty repetitions, while all cores are busy
 *   npm run bench -- crash-test --quick         fewer runs, to check that everything works
 *
 * Exits with 1 if a target is missed.
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { cost, falseAlarms, memory, release } from './crash-test/sections.ts';

await runBenchmark('crash-test', [cost, release, memory, falseAlarms]);
