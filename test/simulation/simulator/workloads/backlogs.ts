import { HELD, type Row, rowOf, unitsOf } from '../../../../lib/core/hold/row/rows.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { SharedHold } from '../../../../lib/index.ts';
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import { checkPermits } from '../../checkers/permits.ts';
import { failed, passed, type Verdict } from '../../checkers/verdict.ts';
import type { SimulatedClient } from '../client.ts';
import { readWriteLock, semaphore } from '../releases.ts';
import type { RowChange } from '../table.ts';
import type { CheckResult, Workload } from '../workload.ts';
import type { World } from '../world.ts';
import { HeldClaims } from './held-claims.ts';
import { drawHabits, Endings, type Habits, repeat, runSession, type Thread } from './session.ts';

const LIMITS = { lock: 1, semaphore: 4, 'read-write lock': 64 } as const;

type Kind = keyof typeof LIMITS;

/**
 * Servers get bursts of callers for one resource, beside jobs that take all of it. So their turns
 * pass the units on through the table, and take ahead of the jobs. An operator ends some holds.
 */
export class BacklogsWorkload implements Workload {
  readonly #habits: Habits;
  readonly #kind: Kind;
  readonly #endings = new Endings();
  readonly #claims = new HeldClaims();
  /** Units of each claim, by its unique name. */
  readonly #units = new Map<string, number>();
  /** The guards that holds have handed out. Each must fail under every later hold. */
  readonly #guards = new Set<string>();
  readonly #traffic = { passedOn: 0, takenAhead: 0, ends: 0, changes: 0 };
  #lastToken = 0;
  #failure: Verdict | undefined;

  constructor(random: SeededRandom, kind = random.pick(Object.keys(LIMITS) as Kind[])) {
    this.#habits = { ...drawHabits(random), threads: 1, thinkMsMax: 500 };
    this.#kind = kind;
  }

  get clientNames(): readonly string[] {
    return this.#habits.clientNames;
  }

  async program(client: SimulatedClient, world: World): Promise<void> {
    const serve = (thread: Thread) =>
      repeat(thread, this.#habits, this.#endings, () => this.#unlessFailed(this.#act(thread)));
    while (world.phase !== 'ending') await runSession(client, world, this.#habits, serve);
    // After the fault phase, every client must get everything, without a timeout.
    await runSession(client, world, this.#habits, (thread) =>
      this.#unlessFailed(this.#use(thread, this.#limit)),
    );
  }

  onChange({ sk, condition, before, attributes }: RowChange): void {
    if (!sk.startsWith('hold#') || attributes === undefined) return;
    const row = rowOf(attributes);
    this.#traffic.changes += 1;
    this.#checkRow(row, Number(before?.revision ?? 0));
    // Every other grant either finds the queue empty, shortens it, or replaces the whole row.
    const isGrant = row.holders.some(({ id }) => before?.[HELD + id] === undefined);
    if (!isGrant || row.queue.length !== before?.waiting || !condition.includes('<')) return;
    if (row.free === before.free) this.#traffic.passedOn += 1;
    else if (row.queue.length > 0) this.#traffic.takenAhead += 1;
  }

  check(): readonly CheckResult[] {
    const intervals = this.#claims.intervals.map((interval) => ({
      ...interval,
      permits: this.#units.get(interval.holder) ?? 0,
    }));
    return [
      { name: 'entries', verdict: this.#failure ?? passed(this.#traffic.changes) },
      { name: 'permits', verdict: checkPermits(intervals, this.#limit) },
    ];
  }

  traffic(): Readonly<Record<string, number>> {
    return { ...this.#traffic, ...this.#endings.counts, grants: this.#units.size };
  }

  get #limit(): number {
    return LIMITS[this.#kind];
  }

  /** A broken row makes calls fail. The check names the cause, which their errors would hide. */
  async #unlessFailed(work: Promise<void>): Promise<void> {
    await work.catch((error: unknown) => {
      if (this.#failure === undefined) throw error;
    });
  }

  #checkRow(row: Row, revisionBefore: number): void {
    const held = unitsOf(row.holders);
    if (row.free < 0 || row.free + held !== this.#limit) {
      this.#failure ??= failed('miscounted', `${row.free} units are free, and ${held} are held`);
    }
    // A revision that goes back would admit late copies of earlier takes.
    if (row.revision < revisionBefore) {
      this.#failure ??= failed('revision-lowered', `${row.revision} follows ${revisionBefore}`);
    }
  }

  #open({ holdfast }: Thread, units: number) {
    if (this.#kind === 'lock') return holdfast.lock('it');
    if (this.#kind === 'semaphore') return semaphore(holdfast, 'it', { permits: this.#limit });
    const lock = readWriteLock(holdfast, 'it');
    return units === 1 ? lock.read : lock.write;
  }

  async #act(thread: Thread): Promise<void> {
    const { random } = thread;
    if (random.chance(0.1)) return this.#endAll(thread);
    if (random.chance(0.3)) return this.#use(thread, this.#limit);
    const call = () => {
      const timeoutMs = random.chance(0.7) ? undefined : random.between(0, 3_000);
      return this.#use(thread, 1, timeoutMs);
    };
    const results = await Promise.allSettled(Array.from({ length: random.integer(2, 12) }, call));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  async #endAll(thread: Thread): Promise<void> {
    const resource = this.#open(thread, this.#limit);
    for (const { id } of (await resource.explain()).holders) {
      await resource.end(id);
      this.#traffic.ends += 1;
    }
  }

  async #use(thread: Thread, units: number, timeoutMs?: number): Promise<void> {
    const { world, client, random, holds } = thread;
    const size = this.#kind === 'semaphore' && { permits: units };
    const options = { ...size, leaseMs: this.#habits.leaseMs, timeoutMs };
    const hold = await this.#open(thread, units).acquire(options);
    const holder = `${thread.name}/${this.#units.size}`;
    this.#units.set(holder, units);
    const claim = this.#claims.begin(world.clock, client, { holder, token: hold.token }, hold);
    holds.add(claim.end);
    if (claim.observe()) this.#checkHold(hold, { isGuarded: random.chance(0.7) });
    await sleep(client.clock, random.between(0, random.chance(0.05) ? 4_000 : 100), hold.signal);
    claim.observe();
    claim.end();
    holds.delete(claim.end);
    await hold.release();
  }

  #checkHold(hold: SharedHold, { isGuarded }: { readonly isGuarded: boolean }): void {
    if (hold.units === this.#limit) {
      if (hold.token <= this.#lastToken) {
        this.#failure ??= failed('token-order', `${hold.token} follows ${this.#lastToken}`);
      }
      this.#lastToken = hold.token;
    }
    if (!isGuarded || hold.ended !== undefined) return;
    const guard = JSON.stringify(hold.guard());
    if (this.#guards.has(guard)) this.#failure ??= failed('shared-guard', guard);
    this.#guards.add(guard);
  }
}
