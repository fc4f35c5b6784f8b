import type { Clock } from '../../../../../lib/core/util/clock.ts';
import type { SeededRandom } from '../../../../../lib/testing/seeded-random.ts';
import { type LocalSqsRecord, sqsRecord } from '../../../../../lib/testing/sqs-event.ts';

/** Why a message can never be done. An impostor has the id of another message. */
export type Defect = 'throws' | 'hangs' | 'no-id' | 'impostor';

export interface Order {
  readonly id?: string | undefined;
  readonly group: string;
  /** Ascends in the order of sending. */
  readonly number: number;
  readonly defect?: Defect | undefined;
  /** Each run adds to this, to show if a later run gets the changed message. */
  cents: number;
}

/** An order as it waits in the queue. A resend or a redrive is another copy. */
export interface Copy {
  readonly order: Order;
  readonly name: string;
  receiveCount: number;
  visibleAtMs: number;
}

/** A message with a defect goes to the dead-letter queue after this many deliveries. */
const RECEIVES_MAX = 3;

/** An SQS queue. Healthy messages come again without limit, so that each must be done in the end. */
export class SimulatedQueue {
  readonly #arn: string;
  readonly #isFifo: boolean;
  #copies: Copy[] = [];
  #sent = 0;

  constructor(arn: string) {
    this.#arn = arn;
    this.#isFifo = arn.endsWith('.fifo');
  }

  get length(): number {
    return this.#copies.length;
  }

  send(order: Order): Copy {
    const copy = { order, name: `${++this.#sent}`, receiveCount: 0, visibleAtMs: 0 };
    this.#copies.push(copy);
    return copy;
  }

  /** A FIFO queue hands out no message of a group while another of that group is in flight. */
  receive(clock: Clock, random: SeededRandom, visibilityMs: number): Copy[] {
    const nowMs = clock.monotonicMs();
    const isInFlight = (copy: Copy) => copy.visibleAtMs > nowMs;
    const isDead = (copy: Copy) => copy.order.defect && copy.receiveCount >= RECEIVES_MAX;
    this.#copies = this.#copies.filter((copy) => isInFlight(copy) || !isDead(copy));
    const busy = new Set(this.#copies.filter(isInFlight).map(({ order }) => order.group));
    const isDue = (copy: Copy) =>
      this.#isFifo ? !busy.has(copy.order.group) : random.chance(isInFlight(copy) ? 0.03 : 0.8);
    const batch = this.#copies.filter(isDue).slice(0, random.integer(1, 10));
    for (const copy of batch) {
      copy.receiveCount += 1;
      copy.visibleAtMs = nowMs + visibilityMs;
    }
    return batch;
  }

  delete(copy: Copy): void {
    this.#copies = this.#copies.filter((each) => each !== copy);
  }

  recordOf({ order, name, receiveCount }: Copy): LocalSqsRecord {
    const { id, group } = order;
    const body = JSON.stringify(order);
    return sqsRecord({ queue: this.#arn, body, id, group, copy: name, sentAtMs: 0, receiveCount });
  }
}
