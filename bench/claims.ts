/**
 * Measures requests and billed units of claims beside a hand-written counter, and the throughput
 * of one name, in virtual time:
 *
 *   npm run bench -- claims              all sections
 *   npm run bench -- claims 100-owners   one of them: 3-owners, 100-owners, 400-owners,
 *                                        extensions or jobs
 *   npm run bench -- claims --quick      takes seconds, to check that everything works
 */
import { SECTIONS } from './claims/sections.ts';
import { THROUGHPUT } from './claims/throughput.ts';
import { runBenchmark } from './common/run-benchmark.ts';

await runBenchmark('claims', [...SECTIONS, ...THROUGHPUT]);
