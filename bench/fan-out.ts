/**
 * Measures what the events of the table's stream cost:
 *
 *   npm run bench -- fan-out             all sections
 *   npm run bench -- fan-out month       the bill of the manual's thousand services, in a model
 *   npm run bench -- fan-out batch       processor time for a batch, beside the latest release
 *   npm run bench -- fan-out --quick     a small fleet and few rounds, to check that everything works
 *
 * Exits with 1 if a target is missed.
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { batch } from './fan-out/batch.ts';
import { month } from './fan-out/month.ts';

await runBenchmark('fan-out', [month, batch]);
