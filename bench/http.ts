/**
 * Measures a warm request through `respondOnce` beside Powertools' `makeHandlerIdempotent`:
 *
 *   npm run bench -- http           all sections
 *   npm run bench -- http large     one of them: small or large
 *   npm run bench -- http --quick   takes seconds, to check that everything works
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { SECTIONS } from './http/sections.ts';

await runBenchmark('http', SECTIONS);
