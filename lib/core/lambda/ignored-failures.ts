import { HoldfastError } from '../util/errors.ts';
import { listQueues } from '../util/sqs.ts';

/**
 * Without `ReportBatchItemFailures`, Lambda ignores a handler's list of failed messages, and deletes
 * them with the rest of their batch. Only a throw keeps them.
 *
 * @throws `batch-failed`
 */
export function refuseIgnoredFailures(event: unknown, result: unknown): void {
  if (!(Object(result).batchItemFailures?.length > 0)) return;
  if (!listQueues('notReporting').includes(Object(event).Records?.[0]?.eventSourceARN)) return;
  const message =
    "Lambda would delete the handler's batchItemFailures, so the whole batch comes again. " +
    "Turn on ReportBatchItemFailures in the queue's event source mapping";
  throw new HoldfastError('batch-failed', message);
}
