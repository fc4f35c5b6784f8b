import type { SharedHold } from '../../../../lib/core/hold/hold.ts';
import { rowOf, unitsOf } from '../../../../lib/core/hold/row/rows.ts';
import { type Clock, sleep } from '../../../../lib/core/util/clock.ts';
import { isHoldfastError } from '../../../../lib/index.ts';
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import {
  checkDeclarations,
  checkLimitWarnings,
  checkResizedPermits,
  type Declaration,
  type Refusal,
  type Size,
} from '../../checkers/sizes.ts';
import type { SimulatedClient } from '../client.ts';
import { semaphore } from '../releases.ts';
import type { RowChange } from '../table.ts';
import { emittedWarnings } from '../warnings.ts';
import type { CheckResult, Workload } from '../workload.ts';
import type { World } from '../world.ts';
import { HeldClaims } from './held-claims.ts';
import { drawHabits, Endings, type Habits, repeat, runSession, type Thread } from './session.ts';

/** Operators resize a semaphore, while programs that declare old and new sizes collect permits. */
export class ResizingWorkload implements Workload {
  readonly #habits: Habits;
  /** Differs from run to run, because a warning is emitted once for each name. */
  readonly #name: string;
  /** The original number of permits, and those that operators choose from. */
  readonly #choices: readonly [number, ...number[]];
  readonly #sizes: Size[];
  readonly #claims = new HeldClaims();
  readonly #declarations: Declaration[] = [];
  readonly #refusals: Refusal[] = [];
  readonly #endings = new Endings();
  #clock: Clock | undefined;

  constructor(random: SeededRandom) {
    this.#habits = drawHabits(random);
    this.#name = random.id();
    const isLarge = random.chance(0.25);
    const draw = () => (isLarge ? random.integer(60, 100) : random.integer(1, 8));
    this.#choices = [draw(), draw(), draw(), draw()];
    this.#sizes = [{ permits: this.#choices[0], fromMs: 0 }];
  }

  get clientNames(): readonly string[] {
    return this.#habits.clientNames;
  }

  async program(client: SimulatedClient, world: World): Promise<void> {
    this.#clock = world.clock;
    while (world.phase !== 'ending') {
      await runSession(client, world, this.#habits, (thread) =>
        repeat(thread, this.#habits, this.#endings, () =>
          thread.random.chance(0.25) ? this.#resize(thread) : this.#collect(thread),
        ),
      );
    }
  }

  onChange({ sk, attributes }: RowChange): void {
    if (sk !== 'hold#semaphore' || attributes === undefined) return;
    const { free, holders } = rowOf(attributes);
    const permits = free + unitsOf(holders);
    if (permits === this.#sizes.at(-1)?.permits) return;
    this.#sizes.push({ permits, fromMs: this.#clock?.monotonicMs() ?? 0 });
  }

  check(): readonly CheckResult[] {
    const intervals = this.#claims.intervals.map((interval) => ({ ...interval, permits: 1 }));
    return [
      { name: 'permits', verdict: checkResizedPermits(intervals, this.#sizes) },
      { name: 'declarations', verdict: checkDeclarations(this.#declarations, this.#sizes) },
      { name: 'warnings', verdict: checkLimitWarnings(this.#refusals) },
    ];
  }

  traffic(): Readonly<Record<string, number>> {
    return {
      ...this.#endings.counts,
      grants: this.#claims.intervals.length,
      resizes: this.#sizes.length - 1,
      refusals: this.#refusals.length,
    };
  }

  async #resize({ holdfast, random }: Thread): Promise<void> {
    try {
      await semaphore(holdfast, this.#name, { permits: this.#choices[0] }).resize(
        random.pick(this.#choices),
      );
    } catch (error) {
      if (!isHoldfastError(error, 'permits-held')) throw error;
    }
  }

  /** Takes permits one by one until it has enough or is refused, works, and releases them. */
  async #collect(thread: Thread): Promise<void> {
    const { random, client, world, name: holder } = thread;
    // A wrong size would become the true one if it created the row. A resized row is never deleted.
    const mayDiffer = this.#sizes.length > 1;
    const permits = mayDiffer ? random.pick(this.#choices) : this.#choices[0];
    const releases: (() => Promise<unknown>)[] = [];
    try {
      for (let left = random.integer(1, permits); left > 0 && world.phase === 'faulty'; left -= 1) {
        const hold = await this.#take(thread, permits);
        if (hold === undefined) break;
        const claim = this.#claims.begin(world.clock, client, { holder, token: hold.token }, hold);
        releases.push(() => {
          claim.observe();
          claim.end();
          return hold.release();
        });
      }
      await sleep(client.clock, random.between(0, this.#habits.leaseMs / 2));
    } finally {
      await Promise.all(releases.map((release) => release()));
    }
  }

  async #take(thread: Thread, permits: number): Promise<SharedHold | undefined> {
    const { holdfast, random, world, name } = thread;
    const { leaseMs } = this.#habits;
    const shared = semaphore(holdfast, this.#name, { permits });
    const fromMs = world.clock.monotonicMs();
    const note = (isRefused: boolean) =>
      this.#declarations.push({
        name,
        permits,
        fromMs,
        toMs: world.clock.monotonicMs(),
        isRefused,
      });
    try {
      const result = random.chance(0.2)
        ? { hold: await shared.acquire({ leaseMs, timeoutMs: random.between(0, 2_000) }) }
        : await shared.tryAcquire({ leaseMs });
      if ('hold' in result) {
        note(false);
        return result.hold;
      }
      const warnings = emittedWarnings().filter((message) => message.includes(this.#name));
      this.#refusals.push({ name, holders: result.holders.length, free: result.free, warnings });
    } catch (error) {
      if (!isHoldfastError(error, 'count-mismatch')) throw error;
      note(true);
    }
    return undefined;
  }
}
