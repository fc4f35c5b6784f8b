import { sleep } from '../../../../lib/core/util/clock.ts';
import { type Hold, isHoldfastError } from '../../../../lib/index.ts';
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import { checkExclusion } from '../../checkers/exclusion.ts';
import { failed, passed, type Verdict } from '../../checkers/verdict.ts';
import type { SimulatedClient } from '../client.ts';
import { slots } from '../releases.ts';
import type { CheckResult, Workload } from '../workload.ts';
import type { World } from '../world.ts';
import { HeldClaims } from './held-claims.ts';
import { drawHabits, Endings, type Habits, leaseOf, runSession, type Thread } from './session.ts';

/** Time between two steps of the work. */
const STEP_MS = 500;

type Anomaly = 'ended' | 'unreported' | 'needless-report' | 'still-held';

/** What one call has done so far. */
interface Server {
  /** Its callback succeeds after this many failures. */
  failuresLeft: number;
  /** The error that its callback has thrown, until `onError` has got it. */
  unreported?: unknown;
  hold?: Hold;
}

/**
 * Servers run `lead` or `keep` with `onError`. Their work reads the table, catches nothing, and
 * fails a few times by itself. No error may end a call, `onError` must get each failure after the
 * release, and two servers must never work at once.
 */
export class RestartsWorkload implements Workload {
  readonly #habits: Habits;
  readonly #call: 'lead' | 'keep';
  readonly #claims = new HeldClaims();
  readonly #endings = new Endings();
  readonly #traffic = { sessions: 0, grants: 0, reports: 0, resignations: 0, successes: 0 };
  #violation: Verdict<Anomaly> | undefined;

  constructor(random: SeededRandom) {
    this.#habits = drawHabits(random);
    this.#call = random.pick(['lead', 'keep'] as const);
  }

  get clientNames(): readonly string[] {
    return this.#habits.clientNames;
  }

  async program(client: SimulatedClient, world: World): Promise<void> {
    while (world.phase !== 'ending') {
      this.#traffic.sessions += 1;
      await runSession(client, world, this.#habits, async (thread) => {
        await sleep(client.clock, thread.random.between(0, this.#habits.thinkMsMax));
        await this.#serve(thread).catch((error: unknown) => this.#endings.expect(error));
      });
    }
    await runSession(client, world, this.#habits, async (thread) => {
      if (!(await this.#serve(thread))) this.#violate('ended', `${thread.name} has given up`);
    });
  }

  check(): readonly CheckResult[] {
    return [
      { name: `exclusion of ${this.#call}`, verdict: checkExclusion(this.#claims.intervals) },
      { name: 'restarts', verdict: this.#violation ?? passed(this.#traffic.reports) },
    ];
  }

  traffic(): Readonly<Record<string, number>> {
    return { ...this.#traffic, ...this.#endings.counts };
  }

  /** Makes one call. Returns false if its instance has closed before the work has succeeded. */
  async #serve(thread: Thread): Promise<boolean> {
    const { holdfast, name, random } = thread;
    const server: Server = { failuresLeft: random.integer(1, 4) };
    const onError = (error: unknown) => this.#noteReport(name, server, error);
    const options = { ...leaseOf(thread, this.#habits), onError };
    const body = (hold: Hold) => this.#run(hold, server, thread);
    const call =
      this.#call === 'lead'
        ? holdfast.election('it').lead(name, body, options)
        : slots(holdfast, 'it', { size: 1 }).keep(body, options);
    const result = await call.catch((error) => this.#violate('ended', `${name} got ${error}`));
    this.#expectReported(name, server);
    return result ?? false;
  }

  async #run(hold: Hold, server: Server, thread: Thread): Promise<true> {
    const { client, world, name, random, holds } = thread;
    this.#expectReported(name, server);
    this.#traffic.grants += 1;
    server.hold = hold;
    const who = { holder: name, token: hold.token };
    const claim = this.#claims.begin(world.clock, client, who, hold);
    holds.add(claim.end);
    try {
      for (let steps = random.integer(0, 20); steps > 0 && world.phase !== 'ending'; steps -= 1) {
        await sleep(client.clock, STEP_MS, hold.signal);
        hold.signal.throwIfAborted();
        claim.observe();
        if (random.chance(0.2)) await thread.holdfast.lock('other').explain();
      }
      if (server.failuresLeft === 0) {
        this.#traffic.successes += 1;
        return true;
      }
      server.failuresLeft -= 1;
      // The timeout of the work's own request looks like the abort of its signal.
      const isTimeout = !hold.signal.aborted && random.chance(0.5);
      throw isTimeout ? new DOMException('too slow', 'AbortError') : new Error('bad batch');
    } catch (error) {
      if (error === hold.signal.reason || isHoldfastError(error, 'closed')) throw error;
      server.unreported = error;
      // Some work resigns before it throws, but not with an `AbortError`: a stop during the release
      // would excuse that.
      if (error instanceof DOMException || random.chance(0.7)) throw error;
      this.#traffic.resignations += 1;
      claim.end();
      await hold.release();
      throw error;
    } finally {
      claim.end();
      holds.delete(claim.end);
    }
  }

  #noteReport(name: string, server: Server, error: unknown): void {
    this.#traffic.reports += 1;
    const { hold, unreported } = server;
    server.unreported = undefined;
    // Before the first run, only an outage can be reported.
    const isDue = hold ? error === unreported : isHoldfastError(error, 'store-unavailable');
    if (!isDue) this.#violate('needless-report', `${name} was told of ${error}`);
    if (hold && !hold.ended) this.#violate('still-held', `${name} has its hold in onError`);
  }

  #expectReported(name: string, { unreported }: Server): void {
    if (unreported) this.#violate('unreported', `${name} was not told of ${unreported}`);
  }

  #violate(anomaly: Anomaly, explanation: string): undefined {
    this.#violation ??= failed(anomaly, explanation);
  }
}
