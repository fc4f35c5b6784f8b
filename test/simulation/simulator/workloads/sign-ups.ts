import { isHoldfastError } from '../../../../lib/core/util/errors.ts';
import type { NamedEntry } from '../../../../lib/naming/index.ts';
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import { failed, passed, type Verdict } from '../../checkers/verdict.ts';
import type { SimulatedClient } from '../client.ts';
import { names } from '../releases.ts';
import type { CheckResult, Workload } from '../workload.ts';
import type { World } from '../world.ts';
import { drawHabits, Endings, type Habits, repeat, runSession, type Thread } from './session.ts';

/** Confirmed names stay taken, so clients move on to new names this often. */
const NAMES_EVERY_MS = 30_000;
const LEASES_MS = [2_000, 20_000];

/**
 * Clients reserve names, confirm them with data, and repeat both in any order. Whatever a claim has
 * returned must still hold for each claim that starts afterward: a confirmed name keeps its owner
 * and its data, and the end of a name never moves earlier.
 */
export class SignUpsWorkload implements Workload {
  readonly #habits: Habits;
  /** For each name, the result with the latest end so far. */
  readonly #promised = new Map<string, NamedEntry>();
  readonly #endings = new Endings();
  readonly #traffic = { grants: 0, repeated: 0, taken: 0 };
  #failure: Verdict | undefined;

  constructor(random: SeededRandom) {
    this.#habits = drawHabits(random);
  }

  get clientNames(): readonly string[] {
    return this.#habits.clientNames;
  }

  async program(client: SimulatedClient, world: World): Promise<void> {
    while (world.phase !== 'ending') {
      await runSession(client, world, this.#habits, (thread) =>
        repeat(thread, this.#habits, this.#endings, () => this.#claim(thread)),
      );
    }
  }

  check(): readonly CheckResult[] {
    return [{ name: 'sign-ups', verdict: this.#failure ?? passed(this.#traffic.repeated) }];
  }

  traffic(): Readonly<Record<string, number>> {
    return { ...this.#traffic, ...this.#endings.counts };
  }

  async #claim({ holdfast, client, random, world }: Thread): Promise<void> {
    const round = Math.floor(world.clock.monotonicMs() / NAMES_EVERY_MS);
    const name = `name-${round}-${random.integer(1, 3)}`;
    const { name: owner } = client;
    const meta = { profile: owner };
    const terms = random.chance(0.2) ? { meta } : { leaseMs: random.pick(LEASES_MS) };
    const before = this.#promised.get(name);
    try {
      const entry = await names(holdfast, 'users').claim(name, { owner, ...terms });
      this.#traffic.grants += 1;
      if (before !== undefined) this.#compare(before, entry);
      const known = this.#promised.get(name);
      if (known === undefined || endOf(entry) > endOf(known)) this.#promised.set(name, entry);
    } catch (error) {
      if (!isHoldfastError(error, 'name-taken')) throw error;
      this.#traffic.taken += 1;
    }
  }

  #compare(before: NamedEntry, after: NamedEntry): void {
    this.#traffic.repeated += 1;
    const story = `${JSON.stringify(before)} has become ${JSON.stringify(after)}`;
    if (endOf(after) < endOf(before)) this.#failure ??= failed('shortened', story);
    if (before.expiresAt !== undefined) return;
    if (after.owner !== before.owner) this.#failure ??= failed('given-away', story);
    if (after.meta === undefined) this.#failure ??= failed('data-lost', story);
  }
}

function endOf({ expiresAt = Infinity }: NamedEntry): number {
  return expiresAt;
}
