import type { Reply, TableClient } from '../../table/client.ts';
import type { ItemAddress } from '../../table/engine.ts';
import { NO_TIME, RetryLoop } from '../../table/retry-loop.ts';
import { raceAbort } from '../../util/abort.ts';
import { type BucketRow, bucketRowOf, type Debit, takeUnits } from './rows.ts';
import type { TimeEstimator } from './time-estimate.ts';

/** Calls of one process that may use a row at once. The others learn from their responses. */
const LANES = 8;
/** Keeps 1,000 processes on one key below DynamoDB's 1,000 writes a second. */
const COOLDOWN = { firstMs: 250, longestMs: 4_000 };

/** A call that wants units. */
export interface BucketRequest {
  readonly costUs: number;
  /** Time in which an empty bucket fills up. */
  readonly refillUs: number;
  /** It also accepts units that become available before this time, on the monotonic clock. */
  readonly reserveUntilMs: number;
  /** False if the caller paces itself. */
  readonly coolsDown: boolean;
  readonly retry: RetryLoop;
  readonly signal: AbortSignal;
}

export interface BucketOutcome {
  readonly isTaken: boolean;
  /** Time until the units are available. Negative if the bucket has more than that. */
  readonly dueInUs: number;
  /** Time until this process asks the table again. 0 if the units were taken. */
  readonly retryInUs: number;
}

/** Guesses from recent calls whether a bucket is full. A wrong guess costs a second write. */
export class FullnessPredictor {
  #share = 0.6;

  get isFull(): boolean {
    return this.#share > 0.5;
  }

  learn(wasFull: boolean): void {
    this.#share = 0.75 * this.#share + (wasFull ? 0.25 : 0);
  }
}

/** The row of one key, and what this process knows about it. */
export class Bucket {
  readonly #client: TableClient;
  readonly #address: ItemAddress;
  readonly #time: TimeEstimator;
  readonly #predictor: FullnessPredictor;
  readonly #lanes: Promise<unknown>[] = [];
  readonly #cooldowns: RetryLoop;
  #calls = 0;
  /** As last seen, or 0 without a row. It only grows, so an old value is enough to deny a call. */
  #fullAt = 0;
  /** Number of times in a row that the table showed that others had got the units. */
  #losses = 0;
  /** Extra time for which this process leaves new units to others, so that a crowd thins out. */
  #cooldownUs = 0;

  constructor(
    client: TableClient,
    address: ItemAddress,
    time: TimeEstimator,
    predictor: FullnessPredictor,
  ) {
    this.#client = client;
    this.#address = address;
    this.#time = time;
    this.#predictor = predictor;
    this.#cooldowns = new RetryLoop(client, 'cooldown', { backoff: COOLDOWN, isBackground: true });
  }

  /** Takes the units, or finds out when they are available. Throws the signal's reason. */
  take(request: BucketRequest): Promise<BucketOutcome> {
    const lane = this.#calls % LANES;
    this.#calls += 1;
    const outcome = Promise.resolve(this.#lanes[lane]).then(() => this.#take(request));
    this.#lanes[lane] = outcome.catch(() => undefined);
    return raceAbort(outcome, request.signal, () => undefined);
  }

  async #take(request: BucketRequest): Promise<BucketOutcome> {
    const { costUs: cost, refillUs, reserveUntilMs, retry, signal } = request;
    const { clock, random } = this.#client;
    const id = random.id();
    const startMs = clock.monotonicMs();
    const losses = this.#losses;
    let last: Reply<BucketRow>['kind'] | undefined;
    /** `fullAt` as this call's write has left it. */
    let written: number | undefined;
    while (true) {
      signal.throwIfAborted();
      const time = this.#time.now();
      const elapsedMs = clock.monotonicMs() - startMs;
      let reply: Reply<BucketRow>;
      // After a write, an unconfirmed estimate is no longer enough.
      if (time === undefined || (written !== undefined && time.earliestMs === undefined)) {
        if (last === 'read') await retry.backOffOrThrow(NO_TIME);
        reply = await this.#read();
      } else {
        const now = microseconds(time.nowMs);
        // Both local clocks may have stopped in a freeze. Units from before the call don't count.
        const oldest = microseconds((time.earliestMs ?? Infinity) - elapsedMs);
        if (written !== undefined && written - cost >= oldest) {
          this.#losses = 0;
          this.#cooldownUs = 0;
          this.#cooldowns.responded();
          return { isTaken: true, dueInUs: written - refillUs - now, retryInUs: 0 };
        }
        const aheadUs = microseconds(Math.max(0, reserveUntilMs - clock.monotonicMs()));
        const dueInUs = this.#fullAt + cost - refillUs - now;
        // The row may show this call's own units, or hide that it has got them.
        const isSettled = written === undefined && last !== 'unknown';
        const isCoolingDown = last === undefined && request.coolsDown;
        if (isSettled && dueInUs + (isCoolingDown ? this.#cooldownUs : 0) > aheadUs) {
          // Concurrent calls of this process count as one loss.
          if (last !== undefined && this.#losses === losses) this.#noteLoss();
          return { isTaken: false, dueInUs, retryInUs: dueInUs + this.#cooldownUs };
        }
        const since = now - microseconds(elapsedMs);
        const debit = { id, cost, since, now, ceiling: now + refillUs + aheadUs };
        reply = await this.#send(debit, last, written !== undefined);
        written = undefined;
      }
      last = reply.kind;
      if ('failure' in reply) {
        await retry.backOffOrThrow(reply.failure);
        continue;
      }
      this.#fullAt = reply.row?.fullAt ?? 0;
      if (reply.row?.by === id) written = reply.row.fullAt;
      else if (reply.kind === 'refused') await retry.refused();
    }
  }

  #noteLoss(): void {
    this.#losses += 1;
    // The first one only means that this process had not seen the row for a while.
    if (this.#losses === 1) return;
    this.#cooldownUs = microseconds(this.#cooldowns.nextPauseMs());
  }

  /** Sends the cheapest request that is likely to decide the call. */
  async #send(
    debit: Debit,
    last: Reply<BucketRow>['kind'] | undefined,
    isCorrection: boolean,
  ): Promise<Reply<BucketRow>> {
    const write = (isFull: boolean) =>
      this.#client.write(takeUnits(this.#address, debit, isFull), bucketRowOf);
    if (isCorrection) return write(true);
    // A refused write costs ten times as much as a read, and is throttled sooner.
    if (last === 'failed' || (last === undefined && this.#losses > 0)) return this.#read();
    if (this.#fullAt >= debit.since) return write(false);
    // Both statements create a missing row, but only one also works if another call was faster.
    if (last !== undefined) return write(this.#fullAt > 0);
    const { isFull } = this.#predictor;
    const reply = await write(isFull);
    if ('row' in reply && reply.row !== undefined) {
      const before = reply.row.fullAt - (reply.kind === 'applied' ? debit.cost : 0);
      this.#predictor.learn(before <= debit.now);
    }
    return reply;
  }

  #read(): Promise<Reply<BucketRow>> {
    return this.#client.read(this.#address, false, bucketRowOf);
  }
}

function microseconds(ms: number): number {
  return Math.round(1_000 * ms);
}
