import { Duration } from 'aws-cdk-lib';
import { Queue, QueueEncryption } from 'aws-cdk-lib/aws-sqs';
import type { Construct } from 'constructs';
import { acknowledge } from './acknowledge.ts';

/** Encrypted at no cost, and accessible only with TLS. */
export const SECURED = { encryption: QueueEncryption.SQS_MANAGED, enforceSSL: true };

/** Creates a queue that keeps failed messages for two weeks. */
export function createDeadLetters(scope: Construct, id: string): Queue {
  const queue = new Queue(scope, id, { ...SECURED, retentionPeriod: Duration.days(14) });
  acknowledge(queue, 'AwsSolutions-SQS3', 'This is a dead-letter queue itself.');
  return queue;
}
