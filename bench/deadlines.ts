/**
 * Measures a server whose calls have a `timeoutMs`, on a table that is too slow for its 50
 * connections. Runs in virtual time:
 *
 *   npm run bench -- deadlines            a minute of mixed calls, and 30 random overloads
 *   npm run bench -- deadlines --quick    a few seconds, to check that everything works
 *
 * Exits with 1 if a target is missed.
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { mixedCalls } from './deadlines/mixed-calls.ts';
import { overload } from './deadlines/overload.ts';

await runBenchmark('deadlines', [mixedCalls, overload]);
