import type { Runtime } from '../runtime/runtime.ts';
import { SharedCalls } from '../runtime/shared-calls.ts';
import type { Reply, Resource } from '../table/client.ts';
import type { Failure, ItemAddress, WriteStatement } from '../table/engine.ts';
import { NO_TIME, OUTAGE_MAX_MS, RetryLoop, type Round } from '../table/retry-loop.ts';
import { instantOf } from '../table/table-clock.ts';
import { KnownRow } from './known-row.ts';
import { type BucketRow, bucketRowOf, type Debit, microseconds, takeUnits } from './rows.ts';
import type { BucketSize } from './size.ts';
import type { TimeEstimator } from './time-estimate.ts';

/** Calls of one process that may use a row at once. The others learn from their responses. */
const LANES = 8;
/** A long round trip. Units that come faster than that need several waiters asking at once. */
const ROUND_TRIP_US = 20_000;
/** Keeps 1,000 processes on one key below DynamoDB's 1,000 writes a second. */
const COOLDOWN = { firstMs: 250, longestMs: 4_000 };
/** Lambda sends most traffic to few environments, which have nobody to leave the units to. */
const CALLS_PER_COOLDOWN = 16;

/** A call that wants units. */
export interface BucketRequest {
  readonly costUs: number;
  readonly size: BucketSize;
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
  /** The same on the table's clock. */
  readonly dueAt: number;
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
  readonly address: ItemAddress;
  readonly time: TimeEstimator;
  readonly known: KnownRow;
  readonly #runtime: Runtime;
  readonly #title: string;
  readonly #predictor: FullnessPredictor;
  readonly #calls: SharedCalls;
  readonly #looks: SharedCalls<void>;
  readonly #lines = new Map<string, { readonly line: SharedCalls; length: number }>();
  readonly #cooldowns: RetryLoop;
  /** Number of times in a row that the table showed that others had got the units. */
  #losses = 0;
  /** Extra time for which this process leaves new units to others, so that a crowd thins out. */
  #cooldownUs = 0;
  #callsInCooldown = 0;

  constructor(
    runtime: Runtime,
    title: string,
    resource: Resource,
    time: TimeEstimator,
    predictor: FullnessPredictor,
  ) {
    const { client } = runtime;
    this.address = client.addressOf(resource);
    this.time = time;
    this.known = new KnownRow(client.clock);
    this.#runtime = runtime;
    this.#title = title;
    this.#predictor = predictor;
    this.#calls = new SharedCalls(runtime, title, { lanes: LANES });
    this.#looks = new SharedCalls(runtime, title);
    this.#cooldowns = new RetryLoop(client, 'cooldown', { backoff: COOLDOWN, isBackground: true });
  }

  /** True if others have got units that this process asked for, since it last got any. */
  get isContended(): boolean {
    return this.#losses > 0;
  }

  /** Takes the units, or finds out when they are available. Throws the signal's reason. */
  take(request: BucketRequest): Promise<BucketOutcome> {
    const caller = { signal: request.signal, outageMaxMs: OUTAGE_MAX_MS.wait };
    this.#callsInCooldown += 1;
    const isFast = request.costUs < ROUND_TRIP_US;
    if (isFast && this.#callsInCooldown > CALLS_PER_COOLDOWN) this.#cooldownUs = 0;
    const arrivalMs = this.#runtime.client.clock.monotonicMs();
    return this.#calls.queue(caller, () => this.#take(request, arrivalMs));
  }

  /** Lines up waiters that want the same, so that a free unit doesn't wake all of them. */
  async inLine<Result>(
    costUs: number,
    aheadMs: number,
    wait: (line: SharedCalls) => Promise<Result>,
  ): Promise<Result> {
    const name = `${costUs}/${aheadMs}`;
    const lanes = Math.min(LANES, Math.ceil(ROUND_TRIP_US / costUs));
    const entry = this.#lines.get(name) ?? {
      line: new SharedCalls(this.#runtime, this.#title, { lanes }),
      length: 0,
    };
    this.#lines.set(name, entry);
    entry.length += 1;
    try {
      return await wait(entry.line);
    } finally {
      entry.length -= 1;
      if (entry.length === 0) this.#lines.delete(name);
    }
  }

  /** Brings {@link known} up to date for waiters with a reservation. In an outage, it stays. */
  async look(signal: AbortSignal): Promise<void> {
    if (this.known.trustedForMs > 0) return;
    await this.#looks.share({ signal, joinsLate: true }, () => this.#refresh());
  }

  read({ consistent = false } = {}): Promise<Reply<BucketRow>> {
    return this.#learnFrom(() => this.#runtime.client.read(this.address, consistent, bucketRowOf));
  }

  write(statement: WriteStatement): Promise<Reply<BucketRow>> {
    return this.#learnFrom(() => this.#runtime.client.write(statement, bucketRowOf));
  }

  #take(request: BucketRequest, arrivalMs: number): Promise<BucketOutcome> {
    const { costUs: cost, size, reserveUntilMs, retry, signal } = request;
    const { refillUs } = size;
    const { clock, random } = this.#runtime.client;
    const id = random.id();
    const startMs = clock.monotonicMs();
    const losses = this.#losses;
    let last: Reply<BucketRow>['kind'] | undefined;
    let isRefreshed = false;
    let isFlooded = false;
    let refusals = 0;
    let askedMs = startMs;
    /** `fullAt` as this call's write has left it. */
    let written: number | undefined;
    /** After a write, an unconfirmed estimate is no longer enough. */
    const usableTime = () => {
      const time = this.time.now();
      return written !== undefined && time?.earliestMs === undefined ? undefined : time;
    };
    const deny = (dueAt: number, dueInUs: number) => {
      // Concurrent calls of this process count as one loss.
      if (last !== undefined && this.#losses === losses) this.#noteLoss();
      this.known.noteDrained();
      return done({ isTaken: false, dueAt, dueInUs, retryInUs: dueInUs + this.#cooldownUs });
    };
    return retry.repeat(async (): Promise<Round<BucketOutcome>> => {
      signal.throwIfAborted();
      const time = usableTime();
      const nowMs = clock.monotonicMs();
      const elapsedMs = nowMs - startMs;
      let debit: Debit | undefined;
      if (time !== undefined) {
        const now = microseconds(time.nowMs);
        // Both local clocks may have stopped in a freeze. Units from before the call don't count.
        const oldest = microseconds((time.earliestMs ?? Infinity) - elapsedMs);
        if (written !== undefined && written - cost >= oldest) {
          this.#noteWin();
          const dueAt = written - refillUs;
          return done({ isTaken: true, dueAt, dueInUs: dueAt - now, retryInUs: 0 });
        }
        const aheadUs = microseconds(Math.max(0, reserveUntilMs - clock.monotonicMs()));
        const dueAt = this.known.fullAt + cost - refillUs;
        // If units come faster than responses, another one is always due by now, and a call would
        // keep asking instead of being denied. So it is judged as of an earlier moment.
        isFlooded = aheadUs === 0 && this.known.isDrainedAt(now);
        const refusedMs = last === 'refused' && refusals > 1 ? askedMs : nowMs;
        const dueInUs = dueAt - now + microseconds(nowMs - (isFlooded ? arrivalMs : refusedMs));
        // The row may show this call's own units, or hide that it has got them.
        const isSettled = written === undefined && last !== 'unknown';
        const isCoolingDown = last === undefined && request.coolsDown;
        if (isSettled && dueInUs + (isCoolingDown ? this.#cooldownUs : 0) > aheadUs) {
          if (last === undefined && !isRefreshed && this.known.trustedForMs === 0) {
            isRefreshed = true;
            await this.#refresh();
            return { kind: 'read-back' };
          }
          return deny(dueAt, dueInUs);
        }
        const since = now - microseconds(elapsedMs);
        debit = { id, size, cost, since, now, ceiling: now + refillUs + aheadUs };
      }
      askedMs = nowMs;
      const reply = await (debit ? this.#send(debit, last, written !== undefined) : this.read());
      if (debit !== undefined) written = undefined;
      last = reply.kind;
      if (last === 'refused') refusals += 1;
      if ('failure' in reply) {
        // The excess itself throttles a fast key, and retries would keep it throttled.
        const isExcess = isFlooded && cost < ROUND_TRIP_US && reply.failure.reason === 'throttled';
        return isExcess && debit ? deny(debit.now + cost, cost) : failed(reply.failure);
      }
      if (reply.row?.by === id) written = reply.row.fullAt;
      else if (reply.kind === 'refused') return { kind: 'refused' };
      const lacksTime = reply.kind === 'read' && usableTime() === undefined;
      return lacksTime ? failed(NO_TIME) : { kind: 'read-back' };
    });
  }

  /** Looks for a reset or a pause, unless another call has just done so. */
  async #refresh(): Promise<void> {
    if (this.known.trustedForMs > 0) return;
    const reply = await this.read();
    if ('failure' in reply) this.known.extend();
  }

  #noteWin(): void {
    this.#losses = 0;
    this.#cooldownUs = 0;
    this.#cooldowns.responded();
  }

  #noteLoss(): void {
    this.#losses += 1;
    this.#callsInCooldown = 0;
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
    const write = (isFull: boolean) => this.write(takeUnits(this.address, debit, isFull));
    if (isCorrection) return write(true);
    // A refused write costs ten times as much as a read, and is throttled sooner.
    if (last === 'failed' || (last === undefined && this.#losses > 0)) return this.read();
    if (this.known.fullAt >= debit.since) return write(false);
    // Both statements create a missing row, but only one also works if another call was faster.
    if (last !== undefined) return write(this.known.fullAt > 0);
    const { isFull } = this.#predictor;
    const reply = await write(isFull);
    if ('row' in reply && reply.row !== undefined) {
      const before = reply.row.fullAt - (reply.kind === 'applied' ? debit.cost : 0);
      this.#predictor.learn(before <= debit.now);
    }
    return reply;
  }

  async #learnFrom(send: () => Promise<Reply<BucketRow>>): Promise<Reply<BucketRow>> {
    const asked = instantOf(this.#runtime.client.clock);
    const reply = await send();
    if ('failure' in reply) return reply;
    this.known.learn(reply.row, asked);
    return reply;
  }
}

function failed(failure: Failure): Round<never> {
  return { kind: 'failed', failure, isReadBack: false };
}

function done(value: BucketOutcome): Round<BucketOutcome> {
  return { kind: 'done', value };
}
