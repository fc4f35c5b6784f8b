/**
 * Measures round trips and price of `once` beside Powertools' idempotency, in virtual time:
 *
 *   npm run bench -- once              all sections
 *   npm run bench -- once duplicate    one of them: first, duplicate or large
 *   npm run bench -- once --quick      takes seconds, to check that everything works
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { SECTIONS } from './once/sections.ts';

await runBenchmark('once', SECTIONS);
