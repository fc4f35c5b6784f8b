import { SQS } from '@aws-sdk/client-sqs';
import * as v from 'valibot';
import { Count } from './schemas.ts';

export const Order = v.object({ number: Count, customer: v.string(), seats: Count });
export type Order = v.InferOutput<typeof Order>;

/** The API queues nothing that the seller can't decide, because it would stop the whole show. */
export const Booking = v.object({
  // DynamoDB must accept it as the key of an item.
  id: v.pipe(v.string(), v.nonEmpty(), v.maxBytes(1_024)),
  // SQS must accept it as a message group.
  show: v.pipe(v.string(), v.regex(/^[\w-]{1,100}$/)),
  seats: Count,
});
export type Booking = v.InferOutput<typeof Booking>;

const sqs = new SQS();

/** True if SQS had too many requests, also after the SDK's retries. It has two names for that. */
export function isThrottled(error: unknown): boolean {
  return error instanceof Error && ['RequestThrottled', 'ThrottlingException'].includes(error.name);
}

export async function sendToWorker(order: Order): Promise<void> {
  await sqs.sendMessage({ QueueUrl: process.env.QUEUE_URL, MessageBody: JSON.stringify(order) });
}

/** The message group gives the item of each show one writer. */
export async function sendToSeller(booking: Booking): Promise<void> {
  await sqs.sendMessage({
    QueueUrl: process.env.BOOKINGS_QUEUE_URL,
    MessageGroupId: booking.show,
    MessageBody: JSON.stringify(booking),
  });
}
