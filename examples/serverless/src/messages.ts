import { outbox } from 'holdfast/outbox';
import * as v from 'valibot';
import { Count } from './schemas.ts';
import { holdfast } from './shop.ts';

/** The next step of an order. The worker checks each message, because it can outlive a deployment. */
export const Step = v.variant('step', [
  v.object({ step: v.picklist(['expire', 'email']), number: Count }),
  v.object({ step: v.literal('charge'), number: Count, card: v.string(), cents: v.number() }),
  v.object({ step: v.literal('refund'), number: Count, charge: v.string() }),
]);
export type Step = v.InferOutput<typeof Step>;
export const steps = outbox<Step>(holdfast, 'steps');

export const Booking = v.object({
  id: v.string(),
  show: v.pipe(v.string(), v.regex(/^[\w-]{1,100}$/)),
  seats: Count,
});
export type Booking = v.InferOutput<typeof Booking>;
export const bookings = outbox<Booking>(holdfast, 'bookings');
