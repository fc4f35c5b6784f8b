/**
 * Measures a warm request through `respondOnce` beside Powertools' `makeHandlerIdempotent`, and the
 * memory of an upload:
 *
 *   npm run bench -- http           all sections
 *   npm run bench -- http large     one of them: small, large, or upload
 *   npm run bench -- http --quick   takes seconds, to check that everything works
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { SECTIONS } from './http/sections.ts';
import { UPLOAD } from './http/upload.ts';

await runBenchmark('http', [...SECTIONS, UPLOAD]);
