/**
 * In `footprint`, programs make many calls with one signal, await the end of their holds, or forget
 * them. It counts timers, listeners, and cached queues, not seconds or bytes. Its checker also
 * counts the ended requests that survive a garbage collection, for each call of the contract
 * (`test/contract/memory.slow.test.ts`).
 */
import { holdsOf } from '../../../../../lib/core/holdable/holds.ts';
import { sleep } from '../../../../../lib/core/util/clock.ts';
import type { Hold, Holdfast } from '../../../../../lib/index.ts';
import type { SeededRandom } from '../../../../../lib/testing/seeded-random.ts';
import {
  checkExits,
  checkFootprints,
  type Footprint,
  type LoopSample,
} from '../../../checkers/footprint.ts';
import type { SimulatedClient } from '../../client.ts';
import { logUniform } from '../../faults.ts';
import { createHoldfast, locks, readWriteLock, runtimeOf, semaphore } from '../../releases.ts';
import type { CheckResult, Workload } from '../../workload.ts';
import type { World } from '../../world.ts';
import { drawHabits, Endings, type Habits, NAMESPACE } from '../session.ts';
import { LoopMeter, QueueMeter, SignalMeter } from './meters.ts';

const SAMPLE_MS = 250;

interface Process {
  readonly client: SimulatedClient;
  readonly holdfast: Holdfast;
  readonly loop: LoopMeter;
  /** `undefined` for an earlier release, which has other internals. */
  readonly queues: QueueMeter | undefined;
}

export class FootprintWorkload implements Workload {
  readonly clientNames = ['client-1', 'client-2'];
  readonly #habits: Habits;
  readonly #footprints: Footprint[] = [];
  readonly #samples: LoopSample[] = [];
  readonly #endings = new Endings();
  readonly #traffic = { grants: 0, batches: 0, awaited: 0, forgotten: 0 };

  constructor(random: SeededRandom) {
    this.#habits = drawHabits(random);
  }

  async program(client: SimulatedClient, world: World): Promise<void> {
    const { random, name: label } = client;
    const loop = new LoopMeter(client);
    const holdfast = createHoldfast(client, {
      engine: loop.engine,
      clock: loop.clock,
      random,
      label,
      namespace: NAMESPACE,
      mode: 'service',
      requestTimeoutMs: this.#habits.requestTimeoutMs,
    });
    const queues = client.isPrevious ? undefined : new QueueMeter(holdsOf(runtimeOf(holdfast)));
    const process = { client, holdfast, loop, queues };
    const sample = () => {
      this.#samples.push(loop.sample(`${label} at ${world.clock.monotonicMs()} ms`, SAMPLE_MS));
      client.clock.startTimer(SAMPLE_MS, sample);
    };
    if (!client.isPrevious) sample();
    while (world.phase !== 'ending') {
      const work = random.chance(0.4) ? this.#batch(process) : this.#hold(process);
      await work.catch((error) => this.#endings.expect(error));
      await sleep(client.clock, random.between(0, 10_000));
    }
    await loop.awaiting(holdfast.close());
  }

  check(): readonly CheckResult[] {
    return [
      { name: 'footprints', verdict: checkFootprints(this.#footprints) },
      { name: 'exits', verdict: checkExits(this.#samples) },
    ];
  }

  traffic(): Readonly<Record<string, number>> {
    return { ...this.#traffic, ...this.#endings.counts };
  }

  /** Makes calls with distinct names or campaign values: one at a time, a few, or all at once. */
  async #batch({ client, holdfast, loop, queues }: Process): Promise<void> {
    const { random, clock } = client;
    this.#traffic.batches += 1;
    const name = `batch-${this.#traffic.batches}`;
    const isElection = random.chance(0.6);
    let left = random.integer(10, 60);
    const concurrency = random.pick([1, 3, left]);
    const meter = new SignalMeter();
    const { signal } = meter.controller;
    const options = { leaseMs: this.#habits.leaseMs, signal };
    // Many candidates in one election would spend all requests of the run on polls.
    const timeoutMs =
      isElection && concurrency > 3 ? random.between(0, 20) : logUniform(random, 500, 30_000);
    clock.startTimer(timeoutMs, () => meter.controller.abort());
    const work = async () => {
      while (left > 0) {
        left -= 1;
        const hold = await (isElection
          ? holdfast.election(name).campaign(left, options)
          : holdfast.lock(`${name}/${left}`).acquire(options));
        this.#traffic.grants += 1;
        await hold.release();
      }
    };
    const workers = Array.from({ length: concurrency }, () =>
      work().catch((error) => this.#endings.expect(error)),
    );
    await loop.awaiting(Promise.all(workers));
    if (queues === undefined) return;
    const { calls, visits } = queues;
    this.#footprints.push({
      name: `${name} of ${client.name}`,
      calls,
      visits,
      retained: queues.retained(name),
      concurrency,
      listenersMax: meter.listenersMax,
      listenersLeft: signal.aborted ? 0 : meter.listeners.size,
    });
  }

  /** Gets any kind of hold, and for a while either awaits its end or does not use the library. */
  async #hold({ client, holdfast, loop }: Process): Promise<void> {
    const { random, clock } = client;
    const abortLater = () => {
      const controller = new AbortController();
      clock.startTimer(logUniform(random, 200, 30_000), () => controller.abort());
      return controller.signal;
    };
    const options = { leaseMs: this.#habits.leaseMs, signal: abortLater() };
    const acquire = random.pick<() => Promise<Pick<Hold, 'whenEnded' | 'release'>>>([
      () => holdfast.lock('it').acquire(options),
      () => holdfast.election('it').campaign(client.name, options),
      () => locks(holdfast, ['it', 'other']).acquire(options),
      () => semaphore(holdfast, 'it', { permits: 2 }).acquire(options),
      () =>
        readWriteLock(holdfast, 'shared')[random.pick(['read', 'write'] as const)].acquire(options),
    ]);
    const hold = await loop.awaiting(acquire());
    this.#traffic.grants += 1;
    try {
      if (random.chance(0.5)) {
        this.#traffic.forgotten += 1;
        await sleep(clock, random.between(0, 30_000));
      } else {
        this.#traffic.awaited += 1;
        await loop.awaiting(hold.whenEnded({ signal: abortLater() }));
      }
    } finally {
      await loop.awaiting(hold.release());
    }
  }
}
