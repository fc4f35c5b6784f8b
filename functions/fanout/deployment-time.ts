import { Logger } from '@aws-lambda-powertools/logger';
import { CLIENT_SETTINGS } from '../settings.ts';

const logger = new Logger({ serviceName: 'holdfast-fanout' });

/** Without a pause, an unreachable SQS would delay every batch by its timeouts. */
const PAUSE_MS = 60_000;

/**
 * Returns a function that tells when the fan-out was first deployed: when its queue of failures was
 * created. Unlike a time in the template, that doesn't move with an update, which would drop the
 * backlog. While the time is unknown it is 0, because an old event does less harm than a lost one.
 */
export function openDeploymentTime(queueUrl: string | undefined): () => Promise<number> {
  let deployedMs = 0;
  let nextAttemptMs = 0;
  return async () => {
    if (queueUrl === undefined || deployedMs > 0 || Date.now() < nextAttemptMs) return deployedMs;
    try {
      deployedMs = await readCreationTime(queueUrl);
    } catch (error) {
      nextAttemptMs = Date.now() + PAUSE_MS;
      logger.warn('The time of deployment is unknown, so older changes are announced too', {
        error,
      });
    }
    return deployedMs;
  };
}

async function readCreationTime(QueueUrl: string): Promise<number> {
  const { GetQueueAttributesCommand, SQSClient } = await import('@aws-sdk/client-sqs');
  const client = new SQSClient({ ...CLIENT_SETTINGS, endpoint: new URL(QueueUrl).origin });
  const command = new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['CreatedTimestamp'] });
  const { Attributes } = await client.send(command).finally(() => client.destroy());
  // Whole seconds, like the times in the stream.
  const seconds = Math.floor(Number(Attributes?.CreatedTimestamp));
  if (seconds > 0) return seconds * 1_000;
  throw new Error(`${QueueUrl} has no time of creation`);
}
