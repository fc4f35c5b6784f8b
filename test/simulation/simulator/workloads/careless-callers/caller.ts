import { sleep } from '../../../../../lib/core/util/clock.ts';
import {
  type Hold,
  type Holdfast,
  isHoldfastError,
  type Leadership,
  type ReleaseResult,
} from '../../../../../lib/index.ts';
import { logUniform } from '../../faults.ts';
import { adopt, exportHold, locks } from '../../releases.ts';
import type { Probe } from './probe.ts';
import type { ResourceRecord, Tenure } from './record.ts';
import type { Kind, Style } from './styles.ts';

/** `other` is a second lock, which is only taken together with the first. */
export type Records = Readonly<Record<Kind | 'other', ResourceRecord>>;

interface Options {
  readonly leaseMs: number;
  readonly signal: AbortSignal;
}

/** Long work checks this often whether the run is ending. */
const SLICE_MS = 60_000;

/** Makes the calls of one process, and records what it is told. */
export class Caller {
  readonly #probe: Probe;
  readonly #holdfast: Holdfast;
  readonly #style: Style;
  readonly #records: Records;

  constructor(probe: Probe, holdfast: Holdfast, style: Style, records: Records) {
    this.#probe = probe;
    this.#holdfast = holdfast;
    this.#style = style;
    this.#records = records;
  }

  /** Gets a hold in a random way, works, and gives it up. */
  async call(): Promise<void> {
    const { clock, random } = this.#probe.client;
    const abort = new AbortController();
    if (random.chance(0.5)) clock.startTimer(logUniform(random, 1, 10_000), () => abort.abort());
    const options = { leaseMs: random.pick(this.#style.leasesMs), signal: abort.signal };
    switch (random.pick(this.#style.calls)) {
      case 'acquire':
        return this.#use(await this.#acquire(options), options);
      case 'using':
        return this.#using(options);
      case 'try':
        return this.#try(options);
      case 'campaign':
        return this.#campaign(options);
      case 'several':
        return this.#several(options);
      case 'export':
        return this.#export(options);
    }
  }

  #acquire(options: Options & { readonly timeoutMs?: number }): Promise<Hold> {
    const stopWaiting = this.#records.lock.waiting(this.#probe);
    return this.#holdfast.lock('it').acquire(options).finally(stopWaiting);
  }

  async #use(hold: Hold, { leaseMs }: Options): Promise<void> {
    const tenure = this.#records.lock.granted(this.#probe, hold, leaseMs);
    await this.#work(tenure, hold.signal);
    await this.#finish(tenure, () => hold.release());
  }

  async #using(options: Options): Promise<void> {
    const record = this.#records.lock;
    const stopWaiting = record.waiting(this.#probe);
    let tenure: Tenure | undefined;
    const body = async (hold: Hold) => {
      stopWaiting();
      tenure = record.granted(this.#probe, hold, options.leaseMs);
      await this.#work(tenure, hold.signal);
      return tenure;
    };
    try {
      const done = await this.#holdfast.lock('it').using(body, options);
      // It also succeeds if the outcome of the release is unknown.
      if (this.#probe.faults.every(({ toMs }) => toMs < done.toMs))
        record.released(done, 'released');
    } catch (error) {
      stopWaiting();
      if (tenure && isHoldfastError(error, 'hold-ended')) record.released(tenure, 'lost');
      throw error;
    }
  }

  /** Waits only if nothing but the queue is in the way. */
  async #try(options: Options): Promise<void> {
    const result = await this.#holdfast.lock('it').tryAcquire({ leaseMs: options.leaseMs });
    if (result.acquired) return this.#use(result.hold, options);
    if (result.holders.length > 0) return;
    await this.#use(await this.#acquire({ ...options, timeoutMs: 10_000 }), options);
  }

  async #campaign(options: Options): Promise<void> {
    const probe = this.#probe;
    const stopWaiting = this.#records.election.waiting(probe);
    const leadership = await this.#holdfast
      .election('it')
      .campaign(probe.label, options)
      .finally(stopWaiting);
    const tenure = this.#records.election.granted(probe, leadership, options.leaseMs);
    await this.#work(tenure, leadership.signal);
    await this.#finish(tenure, () => this.#resign(leadership));
  }

  async #resign(leadership: Leadership): Promise<ReleaseResult> {
    const { client, world } = this.#probe;
    if (client.random.chance(0.5)) {
      const { name, incarnation } = client.random.pick(world.clients);
      await leadership.transferTo(`${name}.${incarnation}`).catch((error: unknown) => {
        if (!isHoldfastError(error, 'hold-ended') && !isHoldfastError(error, 'store-unavailable'))
          throw error;
      });
    }
    // After a transfer, this repeats its result.
    return leadership.resign();
  }

  async #several(options: Options): Promise<void> {
    const { lock, other } = this.#records;
    const stopReserving = lock.reserving(this.#probe);
    const hold = await locks(this.#holdfast, ['it', 'other'])
      .acquire({ ...options, timeoutMs: 10_000 })
      .finally(stopReserving);
    const first = lock.granted(this.#probe, hold.hold('it'), options.leaseMs);
    const parts = [first, other.granted(this.#probe, hold.hold('other'), options.leaseMs)];
    for (const part of parts) part.parts = parts;
    await this.#work(first, hold.signal);
    await this.#finish(first, () => hold.release());
  }

  async #export(options: Options): Promise<void> {
    const { client, world } = this.#probe;
    const { leaseMs } = options;
    let hold = await this.#acquire(options);
    // As in a workflow, each step adopts the export of the one before.
    for (let steps = client.random.integer(1, 4); steps > 0; steps -= 1) {
      this.#records.lock.granted(this.#probe, hold, leaseMs);
      try {
        const exported = await exportHold(hold, { leaseMs });
        world.nemesis.aim('wall-step', client, 3 * world.faultProfile.latency.toMs);
        hold = await adopt(this.#holdfast, exported, { leaseMs });
      } catch (error) {
        await hold.release();
        if (isHoldfastError(error, 'export-stale')) return;
        throw error;
      }
    }
    await this.#use(hold, options);
  }

  async #work({ probe, leaseMs, stay }: Tenure, signal: AbortSignal): Promise<void> {
    const { clock, random } = probe.client;
    if (random.chance(this.#style.stalls)) {
      clock.startTimer(random.between(0, leaseMs / 2), () =>
        probe.beginOutage(random.between(0.1, 0.4) * leaseMs),
      );
    } else if (leaseMs >= 15_000 && random.chance(0.3)) {
      probe.guarded.add(stay.attribute);
    }
    let leftMs = this.#style.workMs(random, leaseMs);
    do {
      await sleep(clock, Math.min(leftMs, SLICE_MS), signal);
      leftMs -= SLICE_MS;
    } while (leftMs > 0 && probe.world.phase !== 'ending');
    probe.guarded.delete(stay.attribute);
  }

  /** Releases a hold, at times during an outage. Rarely bothers if it was lost. */
  async #finish(tenure: Tenure, release: () => Promise<ReleaseResult>): Promise<void> {
    const { client } = this.#probe;
    const { random } = client;
    if (tenure.isLost && random.chance(0.7)) return;
    if (random.chance(0.1)) this.#probe.beginOutage(random.between(0, 4_000));
    const { outcome } = await release();
    if (outcome !== 'unknown') tenure.record.released(tenure, outcome);
  }
}
