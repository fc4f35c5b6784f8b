import type { CloseReport } from '../hold/holds.ts';
import type { Runtime } from '../hold/runtime.ts';
import { errorOf } from '../table/failure.ts';
import type { RetryLoop } from '../table/retry-loop.ts';
import type { Clock, Timer } from '../util/clock.ts';
import { withoutDeprecated } from '../util/deprecated.ts';
import { HoldfastError, InvalidArgumentError } from '../util/errors.ts';
import { checkKnown, checkWhole } from '../util/option-checks.ts';
import { beforeDeadline, OUT_OF_TIME } from '../watch/freshness.ts';
import {
  customLayout,
  type DeprecatedIdOptions,
  fromBase32,
  type IdLayout,
  toBase32,
  totalBits,
} from './deprecated.ts';
import {
  fixLayout,
  freeSlots,
  ID_SLOT,
  type IdSlot,
  idSlotOf,
  releaseSlot,
  reserve,
  storedLayoutOf,
} from './rows.ts';

/** Types of ids, by the value of the option `as`. */
export interface IdKinds {
  /** 63 bits. */
  readonly bigint: bigint;
  /** 16 hexadecimal digits. */
  readonly string: string;
  /** 53 bits. */
  readonly number: number;
}

/** Value of the option `as`: `bigint`, `string` or `number`. */
export type IdKind = keyof IdKinds;

/**
 * Options of ids. The first ids of a name fix `slotBits`, and whether `as` is `number`, forever.
 */
export interface IdOptions<Kind extends IdKind = IdKind> extends DeprecatedIdOptions {
  /**
   * Type of the ids.
   *
   * - `bigint`: 63 bits, which fit into a signed 64-bit column.
   * - `string`: the same as 16 hexadecimal digits, which sort like the numbers.
   * - `number`: 53 bits, a safe integer.
   *
   * @default 'bigint'
   */
  readonly as?: Kind | undefined;
  /**
   * Number of processes that can make ids at the same time, as a power of two: 1 to 16, or 1 to 8
   * for numbers. More processes leave room for fewer ids in a millisecond.
   *
   * @default 10, for 1,024 processes with 4,096 ids a millisecond each; for numbers 5, for 32
   *   processes with 128 ids
   */
  readonly slotBits?: number | undefined;
  /**
   * Time for which timestamps are reserved in advance, in milliseconds: 1,000 to 600,000. A longer
   * one survives longer outages, but a crashed process also keeps its slot for that long.
   *
   * @default 60000
   */
  readonly reserveMs?: number | undefined;
}

/**
 * Unique ids that are roughly sorted by time, without a request for each. Create them with `ids()`.
 *
 * It guarantees that no id is issued twice under one name, even if clocks are wrong or processes
 * are paused or killed: each process only uses timestamps that the table has reserved for it. The
 * ids of one `Holdfast` instance always grow.
 *
 * Costs three write units for each `reserveMs`, until the instance closes. So create ids for a few
 * fixed names, not for each user.
 *
 * @example
 * ```ts
 * const orders = ids(holdfast, 'orders');
 * await orders.ready();
 * const id = orders.next();
 * ```
 */
export class Ids<Id extends bigint | string | number> {
  /** Name of the ids. */
  readonly name: string;
  /**
   * Returns the next id, without a request.
   *
   * @throws `ids-exhausted` before {@link ready}, or if the table has not responded for at least
   *   two thirds of `reserveMs`
   */
  readonly next: () => Id;
  readonly #title: string;
  readonly #runtime: Runtime;
  readonly #layout: IdLayout;
  readonly #reserveMs: number;
  readonly #issuer: Issuer;
  /** This process's slot, as last written. */
  #slot: IdSlot | undefined;
  #hasLayout = false;
  /** `restores` of the instance, as last seen. */
  #restores: number;
  #reserving: Promise<void> | undefined;
  #timer: Timer | undefined;

  /** @internal */
  constructor(runtime: Runtime, name: string, options: IdOptions) {
    checkKnown(withoutDeprecated(options, 'bits', 'epochMs'), ['as', 'slotBits', 'reserveMs']);
    const { as = 'bigint', reserveMs = 60_000 } = options;
    const isNumber = as === 'number';
    const { slotBits = isNumber ? 5 : 10 } = options;
    checkWhole('slotBits', slotBits, 1, isNumber ? 8 : 16);
    checkWhole('reserveMs', reserveMs, 1_000, 600_000);
    this.name = name;
    this.#title = `ids '${name}'`;
    this.#runtime = runtime;
    this.#reserveMs = reserveMs;
    // A signed 64-bit column takes 63 bits, and JavaScript's numbers are exact to 53.
    const layout = customLayout(layoutOf(isNumber ? 53 : 63, slotBits), options);
    const isBase32 = (options.bits ?? options.epochMs) !== undefined;
    const issuer = new Issuer(runtime.clock, layout, this.#title);
    this.#layout = layout;
    this.#issuer = issuer;
    const makers = {
      bigint: () => issuer.next(),
      number: () => Number(issuer.next()),
      string: () => (isBase32 ? toBase32(layout, issuer.next()) : textOfId(issuer.next())),
    };
    if (!Object.hasOwn(makers, as)) {
      throw new InvalidArgumentError('as', "'bigint', 'string' or 'number'", as);
    }
    this.next = makers[as] as () => Id;
    runtime.closers.add(() => this.#close());
    const { invocations } = runtime;
    this.#restores = invocations.restores;
    invocations.thawListeners.add(() => {
      issuer.catchUp();
      // A mere chance of a snapshot must not make next() throw, so that case is left to ready().
      if (invocations.platform.snapshots) this.#suspendIfRestored();
    });
  }

  /**
   * Reserves timestamps, so that {@link next} works without requests. Returns at once if enough are
   * left. Afterwards they are renewed in the background. In Lambda mode, that happens only inside
   * `holdfast.handler`, so call this in each invocation.
   *
   * @throws `slots-full` if too many processes make ids; `layout-mismatch` if earlier ids had other
   *   options; `clock-unknown`; `store-unavailable`; `table-missing`; `access-denied`; `closed`
   */
  async ready(): Promise<void> {
    const { closing, renews } = this.#runtime;
    closing.throwIfAborted();
    this.#suspendIfRestored();
    if (this.#issuer.leftMs() < this.#reserveMs / 2) {
      const reserved = this.#topUp().then(() => true);
      if (!(await beforeDeadline(this.#runtime, reserved))) throw errorOf(this.#title, OUT_OF_TIME);
    } else if (!renews) {
      this.#schedule();
    }
    closing.throwIfAborted();
  }

  /**
   * Splits an id into its parts.
   *
   * @throws `invalid-argument` if it is no id of this layout
   */
  decode(id: Id): DecodedId {
    return decodeId(this.#layout, id);
  }

  /** @deprecated Use {@link decode}. */
  get layout(): IdLayout {
    return { ...this.#layout };
  }

  /**
   * Frees the slot until the next {@link ready}, for all users of this object.
   *
   * @deprecated Use `Holdfast.close`.
   */
  async close(): Promise<void> {
    await this.#close();
  }

  /** @deprecated Use `Holdfast.close`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Every copy of a snapshot has the timestamps. They go to the first that renews the slot. */
  #suspendIfRestored(): void {
    const { restores } = this.#runtime.invocations;
    if (this.#restores !== restores) this.#issuer.suspend();
    this.#restores = restores;
  }

  /** Stops issuing ids, and releases unused timestamps. */
  async #close(): Promise<CloseReport> {
    while (this.#reserving !== undefined) await this.#reserving.catch(() => undefined);
    this.#timer?.cancel();
    const { usedUntil } = this.#issuer;
    this.#issuer.stop();
    if (this.#slot !== undefined) {
      // If this fails, the slot is free once its timestamps have passed.
      const request = releaseSlot(this.#addressOf(this.#slot), this.#slot, usedUntil);
      this.#slot = undefined;
      await this.#runtime.holds.client.write(request, idSlotOf);
    }
    return { unreleased: [] };
  }

  #topUp(): Promise<void> {
    const { invocations } = this.#runtime;
    this.#reserving ??= invocations
      .withoutDeadline(() => this.#reserve())
      .finally(() => {
        this.#reserving = undefined;
        this.#schedule();
      });
    return this.#reserving;
  }

  /** Reserves three times as often as necessary, which leaves time to try again after a failure. */
  #schedule(): void {
    const { renews, clock, closing, invocations } = this.#runtime;
    const mayRenew = () => renews || invocations.isRunning;
    if (!mayRenew() || closing.aborted) return;
    this.#timer?.cancel();
    this.#timer = clock.startTimer(this.#reserveMs / 3, () => {
      if (mayRenew()) this.#topUp().catch(() => undefined);
    });
  }

  /** Reserves timestamps in this process's slot, or in a free one if it has none or lost it. */
  async #reserve(): Promise<void> {
    const { holds, random } = this.#runtime;
    const { client } = holds;
    const retry = holds.retry(this.#title);
    // The response also tells the table's time.
    if (!this.#hasLayout || !client.time.isKnown) await this.#checkLayout(retry);
    if (this.#slot !== undefined && (await this.#take(this.#slot, retry))) return;
    if (this.#issuer.isSuspended) this.#issuer.stop();
    const size = 2 ** this.#layout.slot;
    const { items } = await retry.send(() => client.list(this.#address('layout'), ID_SLOT));
    const slots = items.map(idSlotOf);
    const free = freeSlots(slots, size, client.time.latest());
    // Processes that start together would all try the first one.
    const start = Math.floor(random.fraction() * free.length);
    for (const slot of [...free.slice(start), ...free.slice(0, start)]) {
      if (await this.#take(slot, retry)) return;
    }
    const labels = slots.slice(0, 8).map(({ label }) => label);
    const message =
      `${this.#title}: ${size} processes make ids already (${labels.join(', ')}, ...); ` +
      'start a new name with larger `slotBits`';
    throw new HoldfastError('slots-full', message);
  }

  async #checkLayout(retry: RetryLoop): Promise<void> {
    const { client } = this.#runtime.holds;
    const ours = textOfLayout(this.#layout);
    const request = fixLayout(this.#address('layout'), ours);
    const { row: made } = await retry.send(() => client.write(request, storedLayoutOf));
    if (made !== ours) {
      const message =
        `${this.#title}: the first ids had the layout ${made}, not ${ours}; ` +
        'use the same options, or another name';
      throw new HoldfastError('layout-mismatch', message);
    }
    this.#hasLayout = true;
  }

  /** Reserves timestamps in a slot. Returns false if another process was faster. */
  async #take(seen: IdSlot, retry: RetryLoop): Promise<boolean> {
    const { client } = this.#runtime.holds;
    const { earliest, latest } = client.time.sure(this.#title);
    const from = Math.max(seen.until, Math.floor(earliest));
    const until = this.#reserveMs + Math.ceil(Math.max(latest, this.#issuer.usedUntil));
    const slot = {
      ...seen,
      until: Math.max(from, until),
      id: client.random.id(),
      label: client.label,
    };
    const request = reserve(this.#addressOf(seen), seen, slot);
    const { restores } = client.invocations;
    const { row } = await retry.send(() => client.write(request, idSlotOf));
    // If the snapshot was taken meanwhile, every copy finds its id in the row.
    if (row?.id !== slot.id || restores !== client.invocations.restores) return false;
    this.#slot = slot;
    this.#issuer.add(slot, from, earliest);
    return true;
  }

  #addressOf({ number }: IdSlot) {
    return this.#address(ID_SLOT + number);
  }

  #address(part: string) {
    return this.#runtime.holds.client.addressOf({ kind: 'ids', name: this.name, part });
  }
}

/**
 * Makes ids from reserved timestamps. The clock only chooses among them, so a wrong clock can't
 * cause a duplicate.
 */
class Issuer {
  /** True while other copies of a snapshot may have the same timestamps. */
  isSuspended = false;
  readonly #clock: Clock;
  readonly #layout: IdLayout;
  readonly #title: string;
  readonly #lastSequence: number;
  /** Reserved timestamps: from `#from` up to, but not including, `#until`. */
  #from = 0;
  #until = 0;
  #slot = 0;
  /** Difference between the table's time and the monotonic clock. */
  #offsetMs = 0;
  /** Difference between the table's time and the wall clock. */
  #wallOffsetMs = 0;
  /** Current timestamp, and its id with the sequence number 0. */
  #time = -1;
  #base = 0n;
  #sequence: number;
  /** Monotonic time at which the next timestamp starts. */
  #timeEndsMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, layout: IdLayout, title: string) {
    this.#clock = clock;
    this.#layout = layout;
    this.#title = title;
    this.#lastSequence = 2 ** layout.sequence - 1;
    this.#sequence = this.#lastSequence;
  }

  /** Neither this process nor an earlier one in its slot has used this timestamp or a later one. */
  get usedUntil(): number {
    return Math.max(this.#from, this.#time + 1);
  }

  /** Time until the reserved timestamps are used up. */
  leftMs(): number {
    return this.isSuspended ? 0 : this.#until - Math.max(this.usedUntil, this.#now());
  }

  /** Adds timestamps that the table has reserved, at the time `now` on the table's clock. */
  add({ number, until }: IdSlot, from: number, now: number): void {
    this.#offsetMs = now - this.#clock.monotonicMs();
    this.#wallOffsetMs = now - this.#clock.wallMs();
    this.isSuspended = false;
    const goesOn = number === this.#slot && from === this.#until;
    if (!goesOn) this.#from = from;
    this.#slot = number;
    this.#until = until;
  }

  /** Adds the time that the monotonic clock missed during a freeze, so that ids stay sorted. */
  catchUp(): void {
    const now = this.#clock.wallMs() + this.#wallOffsetMs;
    this.#offsetMs = Math.max(this.#offsetMs, now - this.#clock.monotonicMs());
    this.#sequence = this.#lastSequence;
  }

  suspend(): void {
    this.isSuspended = true;
    this.#sequence = this.#lastSequence;
  }

  stop(): void {
    this.#until = 0;
    this.#sequence = this.#lastSequence;
  }

  next(): bigint {
    const isInTime = this.#clock.monotonicMs() < this.#timeEndsMs;
    if (this.#sequence < this.#lastSequence && isInTime) this.#sequence += 1;
    else this.#turn();
    return this.#base + BigInt(this.#sequence);
  }

  /** Moves on to the next timestamp. */
  #turn(): void {
    const from = this.isSuspended ? this.#until : this.#from;
    const time = Math.max(from, this.#time + 1, this.#now());
    if (time >= this.#until) {
      const message = `${this.#title}: no reserved timestamps are left; await ready() first`;
      throw new HoldfastError('ids-exhausted', message);
    }
    const { slot: slotBits, sequence: sequenceBits, epochMs } = this.#layout;
    // Tests may run the default layout at any virtual time.
    if ((time < epochMs && epochMs !== EPOCH_MS) || time - epochMs >= 2 ** this.#layout.time) {
      const message = `${this.#title}: the layout has no timestamp for this time; start a new name`;
      throw new HoldfastError('ids-exhausted', message);
    }
    this.#time = time;
    this.#sequence = 0;
    this.#timeEndsMs = time + 1 - this.#offsetMs;
    this.#base =
      (BigInt(time - epochMs) << BigInt(slotBits + sequenceBits)) +
      (BigInt(this.#slot) << BigInt(sequenceBits));
  }

  #now(): number {
    return Math.floor(this.#clock.monotonicMs() + this.#offsetMs);
  }
}

/** The parts of an id, as returned by {@link Ids.decode}. */
export interface DecodedId {
  /** Time at which the id was made, in epoch milliseconds on the table's clock. */
  readonly timeMs: number;
  /** Number of the process among those that made ids at that time. */
  readonly slot: number;
  /** Number of the id among those that the process made in that millisecond. */
  readonly sequence: number;
}

/** Timestamps of ids start at 2025-01-01T00:00:00Z. */
export const EPOCH_MS = 1_735_689_600_000;
/** Enough for 69 years. */
const TIME_BITS = 41;
const TEXT = /^[0-9a-f]{16}$/;

/** Creates the layout of ids with `bits` bits. */
export function layoutOf(bits: number, slotBits: number): IdLayout {
  return {
    time: TIME_BITS,
    slot: slotBits,
    sequence: bits - TIME_BITS - slotBits,
    epochMs: EPOCH_MS,
  };
}

/** Returns the layout as it is stored. The width of the timestamp does not change any id. */
export function textOfLayout({ slot, sequence, epochMs }: IdLayout): string {
  const epoch = epochMs === EPOCH_MS ? {} : { epochMs };
  return JSON.stringify({ slotBits: slot, sequenceBits: sequence, ...epoch });
}

/** Converts an id to text that sorts like the number. */
export function textOfId(id: bigint): string {
  return id.toString(16).padStart(16, '0');
}

/** @throws `invalid-argument` if `id` is no id of this layout */
export function decodeId(layout: IdLayout, id: bigint | string | number): DecodedId {
  const { slot: slotBits, sequence: sequenceBits, epochMs } = layout;
  const bits = totalBits(layout);
  const value = bigintOf(layout, id);
  if (value === undefined || BigInt.asUintN(bits, value) !== value) {
    throw new InvalidArgumentError('id', `an id of ${bits} bits`, String(id));
  }
  return {
    timeMs: Number(value >> BigInt(slotBits + sequenceBits)) + epochMs,
    slot: Number(BigInt.asUintN(slotBits, value >> BigInt(sequenceBits))),
    sequence: Number(BigInt.asUintN(sequenceBits, value)),
  };
}

function bigintOf(layout: IdLayout, id: bigint | string | number): bigint | undefined {
  if (typeof id === 'string') return TEXT.test(id) ? BigInt(`0x${id}`) : fromBase32(layout, id);
  return typeof id === 'bigint' || Number.isSafeInteger(id) ? BigInt(id) : undefined;
}
