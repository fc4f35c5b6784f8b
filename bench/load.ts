/**
 * Measures what happens on a busy day: requests arrive at random, and don't wait for earlier ones.
 * It is a model: a `VirtualTable` that bills, throttles, and reserves the items of transactions.
 *
 *   npm run bench -- load                      all sections, each the median of three seeds
 *   npm run bench -- load stock limit          some of them
 *   ONLY=burst npm run bench -- load           the scenarios whose names match
 *   SEEDS=1 npm run bench -- load              with fewer seeds
 *   RELEASE=1.0.0-rc.4 npm run bench -- load   an earlier release
 *   PUBLISH=1 npm run bench -- load            updates the manual, and with it the limits
 *   npm run bench -- load --quick              a few requests, to check that everything works
 *
 * Exits with 1 if a figure has become worse; with --quick, only if an audit finds a fault.
 */
import { writeFileSync } from 'node:fs';
import { runBenchmark } from './common/run-benchmark.ts';
import { cap, slow } from './load/bad-days.ts';
import { lateRequest, overload } from './load/holds.ts';
import { limit } from './load/limit.ts';
import { naming } from './load/naming.ts';
import { pageFiles } from './load/page.ts';
import { TRANSACTION_SECTIONS } from './load/transactions/sections.ts';

// Every abort creates an error, and its stack trace would take much of the run time.
Error.stackTraceLimit = 0;

await runBenchmark('load', [
  ...TRANSACTION_SECTIONS,
  limit,
  overload,
  lateRequest,
  naming,
  slow,
  cap,
]);
if (process.env.PUBLISH) for (const [path, text] of pageFiles()) writeFileSync(path, text);
