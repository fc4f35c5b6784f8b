/**
 * Runs every command that scans, and the console, on a table that has served traffic:
 *
 *   npm run bench -- scan            at 100,000 rows and at a million
 *   npm run bench -- scan million    one of them: 100k or million
 *   npm run bench -- scan --quick    fewer rows and commands, to check that everything works
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { SECTIONS } from './scan/sections.ts';

await runBenchmark('scan', SECTIONS);
