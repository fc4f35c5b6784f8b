/**
 * In `checked-group`, health checks fail, flap, and hang, while members join, change, drain, and
 * die. Every process also follows the group. Each state that a member writes must follow from the
 * results of its checks. After the faults, all followers must avoid the sick members, and agree on
 * owners.
 */
import { MEMBER } from '../../../../../lib/core/table/schema.ts';
import { sleep } from '../../../../../lib/core/util/clock.ts';
import { isHoldfastError } from '../../../../../lib/core/util/errors.ts';
import type { Group, Membership } from '../../../../../lib/group/index.ts';
import { memberRowOf } from '../../../../../lib/group/rows.ts';
import type { SeededRandom } from '../../../../../lib/testing/seeded-random.ts';
import type { SimulatedClient } from '../../client.ts';
import { createHoldfast, group } from '../../releases.ts';
import type { RowChange } from '../../table.ts';
import type { CheckResult, Workload } from '../../workload.ts';
import type { World } from '../../world.ts';
import { drawHabits, Endings, type Habits, NAMESPACE } from '../session.ts';
import { FAILING, PASSING, UnsteadyCheck } from './check.ts';
import { type Follower, judgeFollowers } from './followers.ts';
import { Findings, HealthRecord } from './record.ts';

const POLL_MS = 3_000;
const SWEEP_MS = 5_000;
/** Longest delay of a request, which may still arrive after the fault phase. */
const LATENESS_MS = 65_000;
/** The check that is under way and three slow ones, and then two polls. */
const CHANGE_MS = 4 * 9_000 + 2 * POLL_MS;

export class CheckedGroupWorkload implements Workload {
  readonly #habits: Habits;
  readonly #endings = new Endings();
  readonly #writes = new Findings();
  readonly #views = new Findings();
  /** By the member's id, which is new for each join. */
  readonly #checks = new Map<string, UnsteadyCheck>();
  /** Processes that have reached the last rounds. */
  readonly #followers: Follower[] = [];
  readonly #traffic = { attempts: 0, grants: 0, drains: 0 };
  #lastRounds: Promise<void> | undefined;

  constructor(random: SeededRandom) {
    // With the shortest lease, heartbeats would use up a run's requests within a few checks.
    this.#habits = { ...drawHabits(random), leaseMs: random.pick([6_000, 15_000, 30_000]) };
  }

  get clientNames(): readonly string[] {
    return this.#habits.clientNames;
  }

  async program(client: SimulatedClient, world: World): Promise<void> {
    const { engine, clock, random, name: label } = client;
    const { requestTimeoutMs } = this.#habits;
    const settings = { engine, clock, random, label, requestTimeoutMs, namespace: NAMESPACE };
    const holdfast = createHoldfast(client, { ...settings, mode: 'service' });
    const images = group(holdfast, 'it', { pollMs: POLL_MS, sweepMs: SWEEP_MS });
    await this.#retry(client, () => images.follow());
    const join = () => this.#retry(client, () => this.#join(client, world, images));
    let membership = await join();
    // The last membership outlasts the faults, so that a change which they have lost is missed.
    while (world.phase === 'faulty') {
      await sleep(clock, random.between(0, 30_000));
      if (world.phase !== 'faulty') break;
      if (random.chance(0.25)) {
        await this.#stop(client, membership);
        membership = await join();
      } else if (random.chance(0.3)) {
        const weight = random.integer(1, 9);
        await membership.update({ weight }).catch((error) => this.#endings.expect(error));
      }
    }
    this.#followers.push({ id: membership.id, client, images, servers: images.balancer() });
    this.#lastRounds ??= this.#playLastRounds(world);
    await this.#lastRounds;
    await holdfast.close();
  }

  onChange({ sk, attributes }: RowChange): void {
    if (!sk.startsWith(MEMBER) || attributes === undefined) return;
    const { member } = memberRowOf(attributes);
    if (member !== undefined) this.#checks.get(member.id)?.record.onWrite(member);
  }

  check(): readonly CheckResult[] {
    return [
      { name: 'health', verdict: this.#writes.verdict },
      { name: 'avoidance', verdict: this.#views.verdict },
    ];
  }

  traffic(): Readonly<Record<string, number>> {
    const counts: Record<string, number> = { ...this.#traffic, ...this.#endings.counts };
    const add = (name: string, count: number) => {
      counts[name] = (counts[name] ?? 0) + count;
    };
    for (const { calls, record } of this.#checks.values()) {
      for (const behavior of calls) add(behavior, 1);
      add('outs', Math.ceil(record.changes / 2));
      add('returns', Math.floor(record.changes / 2));
    }
    return counts;
  }

  async #retry<Result>(client: SimulatedClient, call: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        return await call();
      } catch (error) {
        // Expired credentials end a call of an instance that has never had a response.
        if (!isHoldfastError(error, 'access-denied')) this.#endings.expect(error);
        await sleep(client.clock, 500);
      }
    }
  }

  async #join(client: SimulatedClient, world: World, images: Group): Promise<Membership> {
    this.#traffic.attempts += 1;
    const id = `member-${this.#traffic.attempts}`;
    const check = new UnsteadyCheck(client, new HealthRecord(id, this.#writes));
    this.#checks.set(id, check);
    if (world.phase !== 'faulty') check.keep('passes');
    const timeoutMs = client.random.pick([undefined, 8_000]);
    const checking = { check: check.run, timeoutMs };
    const membership = await images.join({ id, leaseMs: this.#habits.leaseMs, ...checking });
    this.#traffic.grants += 1;
    return membership;
  }

  async #stop({ random }: SimulatedClient, membership: Membership): Promise<void> {
    this.#checks.get(membership.id)?.record.stop();
    if (random.chance(0.3)) {
      await membership.leave();
      return;
    }
    this.#traffic.drains += 1;
    await membership.drain(random.between(0, 15_000));
  }

  /** Judges the health that the faults have left, and then that of checks with a known behavior. */
  async #playLastRounds({ clock, random }: World): Promise<void> {
    // A further change would hide one that was lost.
    for (const check of this.#checks.values())
      check.keep(check.record.isHealthy ? 'passes' : 'fails');
    while (this.#followers.length < this.clientNames.length) await sleep(clock, 500);
    await sleep(clock, LATENESS_MS + 2 * this.#habits.leaseMs + 5 * SWEEP_MS);
    const ids = this.#followers.map(({ id }) => id).filter((id) => this.#checks.has(id));
    const left = new Set(ids.filter((id) => !this.#checks.get(id)?.record.isHealthy));
    judgeFollowers(this.#followers, left, this.#views);

    const chosen = new Set(ids.filter(() => random.chance(0.5)));
    for (const id of ids) {
      this.#checks.get(id)?.keep(chosen.has(id) ? random.pick(FAILING) : random.pick(PASSING));
    }
    await sleep(clock, CHANGE_MS);
    judgeFollowers(this.#followers, chosen, this.#views);
  }
}
