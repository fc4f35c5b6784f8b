import { SQS } from '@aws-sdk/client-sqs';
import * as v from 'valibot';
import { Count } from './shop.ts';

export type Order = { number: number; customer: string; seats: number };

export const Booking = v.object({
  id: v.string(),
  // SQS must accept it as a message group.
  show: v.pipe(v.string(), v.regex(/^[\w-]{1,100}$/)),
  seats: Count,
});
export type Booking = v.InferOutput<typeof Booking>;

const sqs = new SQS();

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
