/**
 * Times writes to the local stack with and without `readLagMs`, in real time:
 *
 *   npm run bench -- read-lag            1,000 and 10,000 writes
 *   npm run bench -- read-lag 1000       one of them
 *   npm run bench -- read-lag --quick    fewer writes, to check that everything works
 *
 * Exits with 1 if a target is missed.
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { writes } from './read-lag/writes.ts';

await runBenchmark('read-lag', [writes(1_000), writes(10_000)]);
