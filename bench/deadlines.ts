/**
 * Measures a server whose calls have a `timeoutMs`, on a table that is too slow for its 50
 * connections. Runs in virtual time, beside 1.0.0-rc.22, in which a wait for a connection didn't count:
 *
 *   npm run bench -- deadlines            a minute of calls
 *   npm run bench -- deadlines --quick    a few seconds, to check that everything works
 *
 * Exits with 1 if a target is missed.
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { mixedCalls } from './deadlines/mixed-calls.ts';

await runBenchmark('deadlines', [mixedCalls]);
