import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Slot } from '../../../../lib/naming/index.ts';
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import { checkExclusion } from '../../checkers/exclusion.ts';
import type { SimulatedClient } from '../client.ts';
import { slots } from '../releases.ts';
import type { CheckResult, Workload } from '../workload.ts';
import type { World } from '../world.ts';
import { HeldClaims } from './held-claims.ts';
import {
  drawHabits,
  Endings,
  type Habits,
  leaseOf,
  repeat,
  runSession,
  type Thread,
} from './session.ts';

/** Time between two uses of its name by a server. */
const USE_MS = 500;

/**
 * Servers take their names from `slots.keep`, and use them until they are replaced. Some runs have
 * fewer names than servers. Two servers must never use one name at once, and after the faults each
 * server must get a name.
 */
export class KeptNamesWorkload implements Workload {
  readonly #habits: Habits;
  readonly #size: number;
  readonly #isDeaf: boolean;
  readonly #claims = new Map<number, HeldClaims>();
  readonly #endings = new Endings();
  readonly #traffic = { sessions: 0, grants: 0, regained: 0, renamed: 0 };

  /** @param options `isDeaf` is a negative control: servers use their names after a loss */
  constructor(random: SeededRandom, { isDeaf = false } = {}) {
    this.#habits = drawHabits(random);
    const servers = this.#habits.clientNames.length * this.#habits.threads;
    this.#size = random.integer(Math.ceil(servers / 2), servers + 1);
    this.#isDeaf = isDeaf;
  }

  get clientNames(): readonly string[] {
    return this.#habits.clientNames;
  }

  async program(client: SimulatedClient, world: World): Promise<void> {
    while (world.phase !== 'ending') {
      this.#traffic.sessions += 1;
      await runSession(client, world, this.#habits, (thread) =>
        repeat(thread, this.#habits, this.#endings, async () => {
          await this.#runServer(thread);
        }),
      );
    }
    await runSession(client, world, this.#habits, async (thread) => {
      if (!(await this.#runServer(thread))) throw new Error(`${thread.name} has got no name`);
    });
  }

  check(): readonly CheckResult[] {
    return Array.from(this.#claims, ([number, { intervals }]) => ({
      name: `exclusion of name ${number}`,
      verdict: checkExclusion(intervals),
    }));
  }

  traffic(): Readonly<Record<string, number>> {
    return { ...this.#traffic, ...this.#endings.counts };
  }

  /** Runs a server until it has done its work. Returns false if it was stopped before. */
  async #runServer(thread: Thread): Promise<boolean> {
    const { holdfast, random, world } = thread;
    const numbers = slots(holdfast, 'servers', { size: this.#size });
    const timeoutMs = world.phase !== 'ending' && random.chance(0.3) ? 20_000 : undefined;
    const options = { ...leaseOf(thread, this.#habits), timeoutMs };
    const work = { usesLeft: random.integer(1, 200) };
    let last: number | undefined;
    const serve = async (slot: Slot) => {
      if (last !== undefined) this.#traffic[last === slot.number ? 'regained' : 'renamed'] += 1;
      last = slot.number;
      await this.#useName(slot, thread, work);
      return true;
    };
    return (await numbers.keep(serve, options)) ?? false;
  }

  async #useName(slot: Slot, thread: Thread, work: { usesLeft: number }): Promise<void> {
    const { client, world, name, holds } = thread;
    this.#traffic.grants += 1;
    const claims = this.#claims.get(slot.number) ?? new HeldClaims();
    this.#claims.set(slot.number, claims);
    const belief = this.#isDeaf ? { remainingMs: () => USE_MS } : slot;
    const claim = claims.begin(world.clock, client, { holder: name, token: slot.token }, belief);
    const signal = this.#isDeaf ? undefined : slot.signal;
    holds.add(claim.end);
    while (work.usesLeft > 0 && !signal?.aborted && claim.observe() && world.phase !== 'ending') {
      work.usesLeft -= 1;
      await sleep(client.clock, USE_MS, signal);
    }
    claim.end();
    holds.delete(claim.end);
  }
}
