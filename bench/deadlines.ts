/**
 * Measures a server whose calls have a `timeoutMs`, on a table that is too slow for its 50
 * connections, or throttled. Runs in virtual time:
 *
 *   npm run bench -- deadlines            mixed calls, 30 random overloads, and throttled tables
 *   npm run bench -- deadlines --quick    a few seconds, to check that everything works
 *
 * Exits with 1 if a target is missed.
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { mixedCalls } from './deadlines/mixed-calls.ts';
import { overload } from './deadlines/overload.ts';
import { throttled } from './deadlines/throttled.ts';

await runBenchmark('deadlines', [mixedCalls, overload, throttled]);
