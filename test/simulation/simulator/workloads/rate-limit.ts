import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import { type AllowedCall, checkRate } from '../../checkers/rate.ts';
import type { SimulatedClient } from '../client.ts';
import { rateLimit } from '../releases.ts';
import type { CheckResult, Workload } from '../workload.ts';
import type { World } from '../world.ts';
import { drawHabits, Endings, type Habits, repeat, runSession, type Thread } from './session.ts';

const NAME = 'api';
const KEYS = ['a', 'b'];

/** Clients ask a rate limit for more than it has. */
export class RateLimitWorkload implements Workload {
  readonly #habits: Habits;
  readonly #options: { readonly limit: number; readonly perMs: number; readonly burst: number };
  readonly #isSplit: boolean;
  readonly #allowed: (AllowedCall & { readonly key: string })[] = [];
  readonly #endings = new Endings();
  #denied = 0;

  /** @param isSplit a deliberate error: each client counts by itself */
  constructor(random: SeededRandom, isSplit = false) {
    const perMs = random.pick([1_000, 10_000]);
    // Many denials need no request, so faster callers would only make the run longer.
    this.#habits = { ...drawHabits(random), thinkMsMax: perMs };
    this.#options = { limit: random.integer(2, 7), perMs, burst: random.integer(2, 8) };
    this.#isSplit = isSplit;
  }

  get clientNames(): readonly string[] {
    return this.#habits.clientNames;
  }

  async program(client: SimulatedClient, world: World): Promise<void> {
    while (world.phase !== 'ending') {
      await runSession(client, world, this.#habits, (thread) =>
        repeat(thread, this.#habits, this.#endings, () => this.#use(thread)),
      );
    }
    if (client.lacks('rate-limits')) return;
    // No wrong clock has blocked a key for longer than reservations can.
    await runSession(client, world, this.#habits, ({ holdfast, random }) =>
      rateLimit(holdfast, NAME, this.#options).take(random.pick(KEYS), { timeoutMs: 60_000 }),
    );
  }

  check(): readonly CheckResult[] {
    const bound = { ...this.#options, errorMs: 2_000 + this.#habits.requestTimeoutMs };
    return KEYS.map((key) => ({
      name: `rate of ${key}`,
      verdict: checkRate(
        this.#allowed.filter((call) => call.key === key),
        bound,
      ),
    }));
  }

  traffic(): Readonly<Record<string, number>> {
    return { ...this.#endings.counts, grants: this.#allowed.length, denied: this.#denied };
  }

  async #use({ holdfast, client, world, random }: Thread): Promise<void> {
    // A release without rate limits uses a lock of the same name beside them.
    if (client.lacks('rate-limits'))
      return holdfast.lock(NAME).using(async () => {}, { timeoutMs: 5_000 });
    // As in Lambda, where each invocation starts without the table's time.
    if (random.chance(0.3)) holdfast.beginInvocation({ getRemainingTimeInMillis: () => 30_000 });
    const limiter = rateLimit(holdfast, this.#isSplit ? client.name : NAME, this.#options);
    const [key, units] = [random.pick(KEYS), random.integer(1, 2)];
    const calledMs = world.clock.monotonicMs();
    if (random.chance(0.3)) {
      const signal = random.chance(0.5) ? new AbortController().signal : undefined;
      await limiter.take(key, { units, signal, timeoutMs: random.between(0, 10_000) });
    } else if (!(await limiter.tryTake(key, { units })).allowed) {
      this.#denied += 1;
      return;
    }
    this.#allowed.push({ key, units, calledMs, returnedMs: world.clock.monotonicMs() });
  }
}
