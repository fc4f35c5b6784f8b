/**
 * Measures batches of SQS messages through `consumeOnce`, beside Powertools' batch processor with its
 * idempotency:
 *
 *   npm run bench -- sqs             all sections
 *   npm run bench -- sqs real-time   one of them: model or real-time
 *   npm run bench -- sqs --quick     takes seconds, to check that everything works
 */
import { runBenchmark } from './common/run-benchmark.ts';
import { model } from './sqs/model.ts';
import { realTime } from './sqs/real-time.ts';

await runBenchmark('sqs', [model, realTime]);
