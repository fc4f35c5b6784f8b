import type { Hold } from '../../../lib/core/hold/hold.ts';
import { labelOf, rowOf, unitsOf } from '../../../lib/core/hold/row/rows.ts';
import { originalId } from '../../../lib/core/hold/row/tombstone.ts';
import { Holdable } from '../../../lib/core/holdable/holdable.ts';
import { Holds } from '../../../lib/core/holdable/holds.ts';
import { TableClient } from '../../../lib/core/request/client.ts';
import { createRuntime } from '../../../lib/core/runtime/runtime.ts';
import { sleep } from '../../../lib/core/util/clock.ts';
import { isHoldfastError } from '../../../lib/core/util/errors.ts';
import {
  type ReadHold,
  ReadWriteLock,
  type WriteHold,
} from '../../../lib/locks/read-write-lock.ts';
import { Semaphore } from '../../../lib/locks/semaphore.ts';
import type { ClientClock } from '../../../lib/testing/client-clock.ts';
import { MemoryEngine } from '../../../lib/testing/emulator/engine.ts';
import type { ItemChange } from '../../../lib/testing/emulator/tables.ts';
import { SeededRandom } from '../../../lib/testing/seeded-random.ts';
import { VirtualClock } from '../../../lib/testing/virtual-clock.ts';
import { type Chooser, pick } from './choices.ts';
import { Network, type NetworkOptions } from './network.ts';

export const LEASE_MS = 6_000;
const TIMEOUT_MS = 1_000;
/** Longest time between two entries of one turn, without faults. */
const TURN_GAP_MS = 100;
/** Time at which all late requests have arrived, and all jobs have ended unless they plan more. */
const PROBE_MS = 150_000;
/** A world ends this long after its probe. */
const AFTER_PROBE_MS = 50_000;

export interface WorldOptions extends NetworkOptions {
  /** Number of units. @default 1 */
  readonly limit?: number;
  /** Maximum number of holders, which the library must be loaded with. @default 64 */
  readonly room?: number;
  /** Possible clock errors of front ends. @default 0 */
  readonly skewsMs?: readonly number[];
  /** Possible errors of the processes' wall clocks. @default 0 */
  readonly wallsMs?: readonly number[];
  /** Maximum wait after the last fault. @default 25 s */
  readonly waitMaxMs?: number;
}

/** Behavior of one caller. */
export interface Job {
  /** @default 'it' */
  readonly name?: string;
  readonly units?: number;
  readonly startMs?: number;
  readonly workMs?: number;
  readonly rounds?: number;
  readonly restMs?: number;
  readonly timeoutMs?: number;
  readonly isTry?: boolean;
  readonly leaseMs?: number;
  /** Uses a guard, so that the next caller of its process needs another entry. */
  readonly isGuarded?: boolean;
  /** Number of conversions between reading and writing, for a read-write lock with 64 units. */
  readonly changes?: number;
  /** Work before each conversion. @default {@link workMs} */
  readonly changeAfterMs?: number;
  /** Only ends the holds of others. */
  readonly isOperator?: boolean;
  /** Only changes the number of units to this, and back after {@link workMs}. */
  readonly resizesTo?: number;
  /** Runs without background work, as in Lambda. @default false */
  readonly isLambda?: boolean;
  /** Index of another job, to run in the same process. */
  readonly with?: number;
}

interface Process {
  readonly name: string;
  readonly clock: ClientClock;
  readonly holds: Holds;
}

/** A hold that a process believes it has. */
interface Belief {
  readonly process: Process;
  readonly name: string;
  hold: Hold | ReadHold | WriteHold;
}

type Resource = Pick<Holdable, 'acquire' | 'tryAcquire' | 'explain' | 'end'>;

const LIBRARY = { Holdable, Holds, ReadWriteLock, Semaphore, TableClient, createRuntime };

/** Parts of the library that a scenario uses, with or without a planted bug. */
export type HoldLibrary = typeof LIBRARY;

/**
 * Processes that hold resources. A chooser decides the fate of each request. Every written
 * row is checked, and after every event, so are the holds that processes believe they have.
 */
export class HoldWorld {
  readonly #clock = new VirtualClock({ settles: 'microtasks' });
  readonly #chooser: Chooser;
  readonly #options: WorldOptions;
  readonly #library: HoldLibrary;
  readonly #network: Network;
  readonly #limit: number;
  /** Possible total numbers of units. */
  readonly #totals = new Set<number>();
  readonly #beliefs = new Set<Belief>();
  readonly #lastTokens = new Map<string, number>();
  /** Ids of the entries that guards have named. */
  readonly #guarded = new Set<string>();
  /** For each process with several callers, the last time at which a row has shown its entry. */
  readonly #lastHeldMs = new Map<string, number>();
  #hasOperator = false;
  #violation: string | undefined;

  constructor(chooser: Chooser, options: WorldOptions = {}, library: HoldLibrary = LIBRARY) {
    this.#chooser = chooser;
    this.#options = options;
    this.#library = library;
    this.#limit = options.limit ?? 1;
    this.#totals.add(this.#limit);
    const engine = new MemoryEngine({
      tables: { table: ['pk', 'sk'] },
      clock: this.#clock,
      onChange: (change) => {
        this.#network.remember(change);
        this.#checkRow(change);
      },
    });
    this.#network = new Network(this.#clock, engine, chooser, options);
  }

  /** Runs all jobs to their end. @throws if a guarantee is broken */
  async play(jobs: readonly Job[]): Promise<void> {
    const running: { readonly process: Process; isOver: boolean }[] = [];
    for (const [index, job] of jobs.entries()) {
      const process = running[job.with ?? index]?.process ?? this.#process(`P${index}`, job);
      if (job.with !== undefined) this.#lastHeldMs.set(process.name, -Infinity);
      const state = { process, isOver: false };
      running.push(state);
      const done = () => {
        state.isOver = true;
      };
      this.#work(process, job).then(done, (error) => this.#fail(`unexpected: ${error}`));
    }
    const last = this.#process('last', {});
    const plannedMs = jobs.reduce((sum, job) => sum + plannedMsOf(job), 0);
    const probeMs = Math.max(PROBE_MS, plannedMs);
    for (const name of new Set(jobs.map((job) => job.name ?? 'it'))) {
      this.#probe(last, name, probeMs).catch((error) => this.#fail(`unexpected: ${error}`));
    }
    while (this.#violation === undefined && this.#clock.monotonicMs() < probeMs + AFTER_PROBE_MS) {
      if (!(await this.#clock.step())) break;
      this.#checkBeliefs();
    }
    for (const { process, isOver } of running) {
      if (!isOver && isAlive(process)) this.#fail(`${process.name} was never served`);
    }
    if (this.#violation !== undefined) throw new Error(this.#violation);
  }

  #process(name: string, { isLambda = false }: Job): Process {
    const { skewsMs = [0], wallsMs = [0] } = this.#options;
    const clock = this.#clock.clientClock({ wallOffsetMs: pick(this.#chooser, wallsMs) });
    const holds = new this.#library.Holds(
      this.#library.createRuntime({
        client: new this.#library.TableClient({
          engine: this.#network.connect(name, clock, pick(this.#chooser, skewsMs)),
          table: 'table',
          namespace: 'world',
          label: name,
          clock,
          random: new SeededRandom(name),
          requestTimeoutMs: TIMEOUT_MS,
        }),
        defaultLeaseMs: () => LEASE_MS,
        closeTimeoutMs: 10_000,
        renews: !isLambda,
      }),
    );
    return { name, clock, holds };
  }

  async #work(process: Process, job: Job): Promise<void> {
    const { name = 'it', rounds = 1, restMs = 10, startMs = 0 } = job;
    const { clock } = process;
    await sleep(clock, startMs);
    if (job.isOperator === true) return this.#endAll(process, name);
    if (job.resizesTo !== undefined) return this.#resize(process, name, job);
    for (let round = 0; round < rounds; round += 1) {
      const beganMs = this.#clock.monotonicMs();
      const hold = await this.#take(process, job);
      if (hold !== undefined) {
        this.#checkWait(process, beganMs);
        await this.#use({ process, name, hold }, job);
      }
      await sleep(clock, restMs);
    }
  }

  /** Works for a while, converts the hold if asked to, and releases it. */
  async #use(belief: Belief, job: Job): Promise<void> {
    const { workMs = 50, changes = 0, changeAfterMs = workMs } = job;
    const { process } = belief;
    this.#beliefs.add(belief);
    this.#checkGuards(belief, job);
    for (let change = 0; change <= changes; change += 1) {
      await sleep(process.clock, change < changes ? changeAfterMs : workMs, belief.hold.signal);
      if (change < changes) await this.#change(belief);
    }
    const isHeld = belief.hold.remainingMs() > 0;
    this.#beliefs.delete(belief);
    const { outcome } = await belief.hold.release();
    const isLost = !isHeld || outcome !== 'released';
    if (isLost && this.#isFlawless) this.#fail(`${process.name} lost its hold: ${outcome}`);
  }

  /** Checks that no guard of an earlier hold would pass under this one. */
  #checkGuards({ process, hold }: Belief, { isGuarded }: Job): void {
    if (this.#guarded.has(hold.grant.id)) this.#fail(`${process.name} got a guarded entry`);
    if (!isGuarded || hold.ended !== undefined) return;
    hold.guard();
    this.#guarded.add(hold.grant.id);
  }

  async #change(belief: Belief): Promise<void> {
    const { hold } = belief;
    try {
      if ('downgrade' in hold) {
        const changed = hold.downgrade();
        // It counts as a reader from now on, whatever happens to the request.
        this.#beliefs.delete(belief);
        belief.hold = await changed;
        this.#beliefs.add(belief);
      } else if ('tryUpgrade' in hold) {
        belief.hold = (await hold.tryUpgrade()) ?? hold;
      }
    } catch (error) {
      const isOver = isHoldfastError(error, 'hold-ended');
      if (!isOver && !isHoldfastError(error, 'store-unavailable')) throw error;
    }
  }

  async #take(process: Process, job: Job): Promise<Hold | undefined> {
    const { name = 'it', units = 1, leaseMs, timeoutMs, isTry = false } = job;
    const resource = this.#resource(process, name, units);
    try {
      if (!isTry) return await resource.acquire({ leaseMs, timeoutMs });
      const result = await resource.tryAcquire({ leaseMs });
      return result.acquired ? result.hold : undefined;
    } catch (error) {
      if (isHoldfastError(error, 'acquire-timeout')) return undefined;
      if (isHoldfastError(error, 'store-unavailable') && this.#network.calmMs > 0) return undefined;
      throw error;
    }
  }

  #resource({ holds }: Process, name: string, units: number): Resource {
    const limit = this.#limit;
    const common = { kind: 'semaphore', name, limit };
    if (limit !== 64)
      return new this.#library.Holdable(holds, { ...common, units, canGrow: limit > 1 });
    const lock = new this.#library.ReadWriteLock(holds, name);
    return units === limit ? lock.write : lock.read;
  }

  async #endAll(process: Process, name: string): Promise<void> {
    this.#hasOperator = true;
    const resource = this.#resource(process, name, this.#limit);
    for (const { id } of (await resource.explain()).holders) await resource.end(id);
  }

  async #resize({ clock, holds }: Process, name: string, { resizesTo = 0, workMs }: Job) {
    this.#totals.add(resizesTo);
    const semaphore = new this.#library.Semaphore(holds, name, { permits: this.#limit });
    await semaphore.resize(resizesTo).catch((error: unknown) => {
      if (!isHoldfastError(error, 'permits-held')) throw error;
    });
    await sleep(clock, workMs ?? 0);
    await semaphore.resize(this.#limit);
  }

  /** Checks at the end that the resource is free. */
  async #probe(process: Process, name: string, afterMs: number): Promise<void> {
    await sleep(process.clock, afterMs);
    // A process may have died after it shrank the pool.
    const result = await this.#resource(process, name, Math.min(...this.#totals)).tryAcquire();
    if (!result.acquired && this.#beliefs.size === 0) this.#fail(`'${name}' is held by nobody`);
  }

  /** True if there was no fault, no clock error and no operator. */
  get #isFlawless(): boolean {
    const { wallsMs = [] } = this.#options;
    const isCalm = this.#network.calmMs === 0 && !this.#hasOperator;
    return isCalm && wallsMs.every((wallMs) => wallMs === 0);
  }

  #checkWait({ name }: Process, beganMs: number): void {
    const waitedMs = this.#clock.monotonicMs() - Math.max(beganMs, this.#network.calmMs);
    const { waitMaxMs = 25_000 } = this.#options;
    if (waitedMs > waitMaxMs) this.#fail(`${name} waited for ${waitedMs} ms`);
  }

  /** Checks that no two processes believe they hold the same units. */
  #checkBeliefs(): void {
    if (this.#beliefs.size < 2) return;
    const held = [...this.#beliefs].filter(({ process, hold }) => {
      return isAlive(process) && hold.remainingMs() > 0;
    });
    for (const name of new Set(held.map((belief) => belief.name))) {
      const holders = held.filter((belief) => belief.name === name);
      const isRoom = holders.length <= (this.#options.room ?? 64);
      if (isRoom && unitsOf(holders.map(({ hold }) => hold)) <= this.#limit) continue;
      const names = holders.map(({ process }) => process.name);
      this.#fail(`${names.join(' and ')} hold '${name}' at the same time`);
      return;
    }
  }

  #checkRow({ key, before, after }: ItemChange): void {
    if (after?.revision === undefined) return;
    const row = rowOf(after);
    const held = unitsOf(row.holders);
    if (!this.#totals.has(row.free + held)) this.#fail(`${row.free} free and ${held} held`);
    if (row.free < 0) this.#fail(`${row.free} units are free`);
    const waiting = Number((after.waiting as { N: string }).N);
    if (waiting !== row.queue.length) this.#fail(`${row.queue.length} wait, not ${waiting}`);
    const old = before && rowOf(before);
    if (old && row.revision < old.revision) this.#fail(`revision fell from ${old.revision}`);
    const nowMs = this.#clock.monotonicMs();
    for (const label of old?.holders.map(({ id }) => labelOf(id)) ?? []) {
      if (this.#lastHeldMs.has(label)) this.#lastHeldMs.set(label, nowMs);
    }
    for (const holder of row.holders) {
      // An operator's end renames the entry, which is no new grant.
      const earlier = old?.holders.find(({ id }) => originalId(id) === originalId(holder.id));
      if (earlier?.units === holder.units) continue;
      if (row.queue.some(({ id }) => id === holder.id)) this.#fail(`${holder.id} also waits`);
      if (holder.units === this.#limit) this.#checkToken(JSON.stringify(key), holder.token);
      if (earlier !== undefined) continue;
      // A turn passes the queue. Its take may arrive just after the release of its last hold.
      if (nowMs - (this.#lastHeldMs.get(labelOf(holder.id)) ?? -Infinity) < TURN_GAP_MS) continue;
      const place = old?.queue.findIndex(({ id }) => id === holder.id) ?? -1;
      const ahead = old?.queue.slice(0, place < 0 ? undefined : place) ?? [];
      if (this.#network.calmMs === 0 && unitsOf(ahead) > (old?.free ?? 0)) {
        this.#fail(`${holder.id} took before ${ahead.map(({ id }) => id).join()}`);
      }
    }
  }

  /** Checks that tokens grow among holders that exclude each other. */
  #checkToken(row: string, token: number): void {
    const last = this.#lastTokens.get(row) ?? 0;
    if (token <= last) this.#fail(`token ${token} after ${last}`);
    this.#lastTokens.set(row, token);
  }

  #fail(violation: string): void {
    this.#violation ??= violation;
  }
}

function isAlive({ clock }: Process): boolean {
  return clock.state !== 'stopped';
}

/** Returns the time for which a job works and rests, without its waits. */
function plannedMsOf(job: Job): number {
  const { rounds = 1, restMs = 10, workMs = 50, changes = 0, changeAfterMs = workMs } = job;
  return rounds * (changes * changeAfterMs + workMs + restMs);
}
