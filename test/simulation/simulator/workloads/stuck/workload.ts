/**
 * In `stuck`, the callbacks of one of nine calls with `stuckAfterMs` report progress, hang for
 * good, hang until their signal aborts, or wake late and write on. Each must lose its hold exactly
 * at its limit, and keep the time that it was promised. Fenced writes stay in order, and after the
 * faults every call ends.
 */
import { aborted } from '../../../../../lib/core/util/abort.ts';
import { sleep } from '../../../../../lib/core/util/clock.ts';
import type { Hold } from '../../../../../lib/index.ts';
import type { SeededRandom } from '../../../../../lib/testing/seeded-random.ts';
import type { SimulatedClient } from '../../client.ts';
import type { RowChange } from '../../table.ts';
import type { CheckResult, Workload } from '../../workload.ts';
import type { World } from '../../world.ts';
import { drawHabits, Endings, type Habits, repeat, runSession, type Thread } from '../session.ts';
import { CALLS, type CallName } from './calls.ts';
import { type Run, StuckRecord } from './record.ts';

const FATES = ['healthy', 'hangs', 'obeys', 'wakes'] as const;

export class StuckWorkload implements Workload {
  readonly #habits: Habits;
  readonly #call: CallName;
  readonly #limitMs: number;
  readonly #record = new StuckRecord();
  readonly #endings = new Endings();
  readonly #fates = { healthy: 0, hangs: 0, obeys: 0, wakes: 0 };

  constructor(random: SeededRandom, call = random.pick(Object.keys(CALLS) as CallName[])) {
    this.#habits = drawHabits(random);
    this.#call = call;
    // Before a hold is bound to its session, about then, and after several heartbeats.
    this.#limitMs = random.pick([0.2, 0.35, 1.5]) * this.#habits.leaseMs;
  }

  get clientNames(): readonly string[] {
    return this.#habits.clientNames;
  }

  async program(client: SimulatedClient, world: World): Promise<void> {
    const habits = this.#habits;
    const uses = (thread: Thread) => repeat(thread, habits, this.#endings, () => this.#use(thread));
    while (world.phase !== 'ending') await runSession(client, world, habits, uses);
    // A call of `once` that waits can still get the error of the last stuck run.
    const lastUse = (thread: Thread) =>
      this.#use(thread).catch((error) => this.#endings.expect(error));
    await runSession(client, world, habits, lastUse);
  }

  onChange(change: RowChange): void {
    this.#record.counter.onChange(change);
  }

  check(): readonly CheckResult[] {
    return this.#record.check();
  }

  traffic(): Readonly<Record<string, number>> {
    return { ...this.#record.traffic, ...this.#fates, ...this.#endings.counts };
  }

  async #use(thread: Thread): Promise<void> {
    const stuckAfterMs = this.#limitMs;
    const work = (hold: Hold) => {
      const run = this.#record.begin(thread, hold, stuckAfterMs);
      return this.#work(thread, hold, run).finally(run.end);
    };
    const options = { leaseMs: this.#habits.leaseMs, stuckAfterMs };
    await CALLS[this.#call](thread, work, options);
  }

  async #work({ name, client, world, random }: Thread, hold: Hold, run: Run): Promise<void> {
    if (world.phase !== 'faulty') return;
    const pause = (longestMs: number) => sleep(client.clock, random.between(0, longestMs));
    const { leaseMs } = this.#habits;
    for (let steps = random.integer(0, 3); steps > 0; steps -= 1) {
      await pause(0.9 * this.#limitMs);
      run.reportProgress();
    }
    const fate = random.pick(FATES);
    this.#fates[fate] += 1;
    // Asks for the remaining time just before the limit, when the promise reaches furthest.
    client.clock.startTimer(0.99 * this.#limitMs, run.observe);
    if (fate === 'hangs') await new Promise(() => {});
    if (fate === 'obeys') {
      await aborted(hold.signal);
      await pause(1_000);
      hold.signal.throwIfAborted();
    }
    if (fate === 'wakes') await sleep(client.clock, this.#limitMs + random.between(0, 3 * leaseMs));
    await this.#record.counter.addOnes(client, { name, token: hold.token, stops: () => false }, 1);
  }
}
