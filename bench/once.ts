/**
 * Measures `once` beside Powertools' idempotency: round trips and price in virtual time, and the time
 * of bundled functions in real time.
 *
 *   npm run bench -- once              all sections
 *   npm run bench -- once real-time    one of them. The names are in `once/sections.ts`
 *   npm run bench -- once --quick      takes seconds, to check that everything works
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { realTime } from './once/real-time.ts';
import { SECTIONS } from './once/sections.ts';

// Real time comes first, because the other sections give Powertools a virtual clock.
await runBenchmark('once', [realTime, ...SECTIONS]);
