/**
 * Compares the cost of transactions with hand-written ones, with and without contention, and group
 * commit with single transactions. Also measures what the check of a schema adds, and compares the
 * processor time with that of the latest release:
 *
 *   npm run bench -- transaction                  all sections
 *   npm run bench -- transaction contention       one of them
 *   npm run bench -- transaction --quick          takes seconds, to check that everything works
 *   npm run bench -- transaction --output FILE    also writes JSON to a file
 *
 * Exits with 1 if a target is missed. A quick run says which ones it can't judge.
 */
import { atFullSize } from './common/report.ts';
import { runBenchmark } from './common/run-benchmark.ts';
import { contention } from './transaction/contention.ts';
import { groupCommit } from './transaction/group-commit.ts';
import { processor } from './transaction/processor.ts';
import { schema } from './transaction/schema.ts';
import { transfer } from './transaction/transfer.ts';

await runBenchmark('transaction', [
  transfer,
  atFullSize(contention),
  groupCommit,
  schema,
  processor,
]);
