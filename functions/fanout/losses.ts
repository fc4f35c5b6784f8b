import { Logger } from '@aws-lambda-powertools/logger';
import { CLIENT_SETTINGS, EXPIRING_AGE_MS } from '../settings.ts';
import type { FanOutReport } from './fan-out.ts';

const logger = new Logger({ serviceName: 'holdfast-fanout' });

/**
 * Leaves a note in the queue of failures if a batch shows that changes are lost. Lambda could do
 * that by their age, but it can't tell a lost change from one that is older than the fan-out.
 *
 * @param sinceMs time of the deployment, or 0 if that is unknown and old changes may be history
 */
export async function noteLosses(
  queueUrl: string | undefined,
  { givenUp, lagMs = 0, failure, skipped }: FanOutReport,
  sinceMs: number,
): Promise<void> {
  const isExpiring = sinceMs > 0 && lagMs > EXPIRING_AGE_MS;
  if (queueUrl === undefined || (givenUp === 0 && !isExpiring)) return;
  const problem = isExpiring
    ? 'The fan-out is almost a day behind, so changes may have expired from the stream'
    : skipped.incomplete > 0
      ? 'Changes were not announced, because the stream lacks images of their rows'
      : 'Events were dropped after their retries';
  const note = { problem, at: new Date().toISOString(), givenUp, lagMs, failure };
  // Failing the batch would repeat its events, and hold up all later ones.
  await send(queueUrl, JSON.stringify(note)).catch((error) =>
    logger.error('The queue of failures did not get this note', { note, error }),
  );
}

async function send(QueueUrl: string, MessageBody: string): Promise<void> {
  const { SendMessageCommand, SQSClient } = await import('@aws-sdk/client-sqs');
  const client = new SQSClient({ ...CLIENT_SETTINGS, endpoint: new URL(QueueUrl).origin });
  const command = new SendMessageCommand({ QueueUrl, MessageBody });
  await client.send(command).finally(() => client.destroy());
}
