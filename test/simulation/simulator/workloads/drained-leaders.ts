import type { Failure } from '../../../../lib/core/table/engine.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { type Hold, type Holdfast, isHoldfastError } from '../../../../lib/index.ts';
import { intercept } from '../../../../lib/testing/intercept.ts';
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import { checkExclusion } from '../../checkers/exclusion.ts';
import { failed, passed, type Verdict } from '../../checkers/verdict.ts';
import type { SimulatedClient } from '../client.ts';
import { createHoldfast, slots } from '../releases.ts';
import type { CheckResult, Workload } from '../workload.ts';
import type { World } from '../world.ts';
import { type Claim, HeldClaims } from './held-claims.ts';
import { drawHabits, type Habits, NAMESPACE } from './session.ts';

const DENIED: Failure = { reason: 'access-denied', retryable: false, message: 'not authorized' };
const BAD_BATCH = new Error('bad batch');
const STEP_MS = 500;
/** Less than `closeTimeoutMs`, so that a resignation must wait for all of it. */
const SHORT_STOP_MS = 6_000;
/** More than `closeTimeoutMs` and the longest lease. */
const LONG_STOP_MS = 30_000;
const OVERTIME_MS = 300_000;

type Anomaly = 'ended' | 'dropped' | 'came-back';

/** One instance, with one call of `lead` or `keep`. */
interface Server {
  readonly client: SimulatedClient;
  readonly world: World;
  readonly name: string;
  /** Too few to add up to five minutes, even if a fault draws out each of them. */
  failuresLeft: number;
  /** Time that its work goes on after the signal has aborted. */
  stopMs: number;
  isDenied: boolean;
  hasRun: boolean;
  isDrained: boolean;
  /** When `close()` was called, on the client's clock. */
  closedAtMs?: number;
  /** The run under way. */
  run?: { readonly hold: Hold; readonly claim: Claim } | undefined;
}

/**
 * Servers run `lead` or `keep`, mostly without `onError`. Their work fails now and then, their
 * role loses its permissions for a while, and in the end an operator resigns for them or shuts them
 * down, during a step that can't be interrupted. Only that may end a call, and the hold must last
 * through the step.
 */
export class DrainedLeadersWorkload implements Workload {
  readonly #habits: Habits;
  readonly #call: 'lead' | 'keep';
  readonly #claims = new HeldClaims();
  readonly #traffic = { grants: 0, failures: 0, denials: 0, lateEnds: 0, resignations: 0 };
  #violation: Verdict<Anomaly> | undefined;

  constructor(random: SeededRandom) {
    this.#habits = drawHabits(random);
    this.#call = random.pick(['lead', 'lead', 'keep'] as const);
  }

  get clientNames(): readonly string[] {
    return this.#habits.clientNames;
  }

  async program(client: SimulatedClient, world: World): Promise<void> {
    for (let number = 0; world.phase !== 'ending'; number += 1) {
      await this.#serve({
        client,
        world,
        name: `${client.name}.${client.incarnation}.${number}`,
        failuresLeft: client.random.integer(0, 2),
        stopMs: 0,
        isDenied: false,
        hasRun: false,
        isDrained: false,
      });
    }
  }

  check(): readonly CheckResult[] {
    return [
      { name: `exclusion of ${this.#call}`, verdict: checkExclusion(this.#claims.intervals) },
      { name: 'leaders', verdict: this.#violation ?? passed(this.#traffic.grants) },
    ];
  }

  traffic(): Readonly<Record<string, number>> {
    return this.#traffic;
  }

  async #serve(server: Server): Promise<void> {
    const { client, world, name } = server;
    const { clock, random } = client;
    const { leaseMs, requestTimeoutMs } = this.#habits;
    const holdfast = createHoldfast(client, {
      engine: intercept(client.engine, async (_, send) =>
        server.isDenied ? { kind: 'failed', failure: DENIED } : send(),
      ),
      clock,
      random,
      label: name,
      namespace: NAMESPACE,
      mode: 'service',
      requestTimeoutMs: world.faultProfile.hasSlowPeriods ? undefined : requestTimeoutMs,
    });
    const options = { leaseMs, ...(random.chance(0.3) && { onError() {} }) };
    const body = (hold: Hold) => this.#work(hold, server);
    const call =
      this.#call === 'lead'
        ? holdfast.election('it').lead(name, body, options)
        : slots(holdfast, 'it', { size: 1 }).keep(body, options);
    const ended = call.then(
      () => this.#noteEnd(server, 'returned'),
      (error: unknown) => this.#noteEnd(server, error),
    );
    await this.#operate(holdfast, server);
    await ended;
  }

  /** Plays the operator: perhaps a faulty policy, perhaps a resignation, and then the shutdown. */
  async #operate(holdfast: Holdfast, server: Server): Promise<void> {
    const { clock, random } = server.client;
    await sleep(clock, random.between(0, 40_000));
    if (server.hasRun && random.chance(0.5)) {
      this.#traffic.denials += 1;
      server.isDenied = true;
      await sleep(clock, random.between(0, 40_000));
      server.isDenied = false;
      await sleep(clock, random.between(0, 20_000));
    }
    const { run } = server;
    if (this.#call === 'lead' && run?.claim.observe() && random.chance(0.5)) {
      this.#traffic.resignations += 1;
      server.isDrained = true;
      server.stopMs = random.between(0, SHORT_STOP_MS);
      await run.hold.release();
      await sleep(clock, random.between(0, 20_000));
    }
    server.stopMs = random.pick([0, LONG_STOP_MS, LONG_STOP_MS]);
    server.closedAtMs = clock.monotonicMs();
    await holdfast.close();
  }

  async #work(hold: Hold, server: Server): Promise<void> {
    const { client, world, name } = server;
    if (server.isDrained) this.#violate('came-back', `${name} leads again after its resignation`);
    this.#traffic.grants += 1;
    server.hasRun = true;
    const claim = this.#claims.begin(
      world.clock,
      client,
      { holder: name, token: hold.token },
      hold,
    );
    server.run = { hold, claim };
    try {
      while (!hold.signal.aborted) {
        claim.observe();
        if (server.failuresLeft > 0 && client.random.chance(0.1)) {
          server.failuresLeft -= 1;
          this.#traffic.failures += 1;
          throw BAD_BATCH;
        }
        await sleep(client.clock, STEP_MS, hold.signal);
      }
      await this.#finishStep(hold, claim, server);
      if (server.isDrained && client.random.chance(0.5)) throw BAD_BATCH;
      hold.signal.throwIfAborted();
    } finally {
      server.run = undefined;
      claim.end();
    }
  }

  async #finishStep(hold: Hold, claim: Claim, server: Server): Promise<void> {
    const { clock } = server.client;
    const { stopMs } = server;
    // One timer, so that after a pause the step ends before the wait of a resignation does.
    await sleep(clock, stopMs);
    if (stopMs < LONG_STOP_MS) return;
    if (claim.observe()) this.#traffic.lateEnds += 1;
    // A fault ends a hold for other reasons. Only a hold that is no longer renewed expires.
    const isInTime = clock.monotonicMs() - (server.closedAtMs ?? 0) < OVERTIME_MS;
    if (hold.ended?.reason === 'expired' && isInTime) {
      this.#violate('dropped', `${server.name} has stopped renewing during its step`);
    }
  }

  #noteEnd({ name, hasRun, isDrained, closedAtMs }: Server, end: unknown): void {
    const wasStopped = isDrained || closedAtMs !== undefined;
    if (wasStopped && (end === 'returned' || end === BAD_BATCH)) return;
    // An outage ends the call if the table has never answered.
    if (isHoldfastError(end, 'store-unavailable') && !hasRun) return;
    this.#violate('ended', `the call of ${name} has ended: ${end}`);
  }

  #violate(anomaly: Anomaly, explanation: string): void {
    this.#violation ??= failed(anomaly, explanation);
  }
}
