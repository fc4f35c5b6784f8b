import type { Hold } from '../../../lib/core/hold/hold.ts';
import { type Holder, labelOf, rowOf } from '../../../lib/core/hold/row/rows.ts';
import { sleep } from '../../../lib/core/util/clock.ts';
import { isHoldfastError } from '../../../lib/core/util/errors.ts';
import type { Holdfast } from '../../../lib/index.ts';
import type { ExportedHold } from '../../../lib/locks/exports/exported.ts';
import type { ClientClock } from '../../../lib/testing/client-clock.ts';
import { MemoryEngine } from '../../../lib/testing/emulator/engine.ts';
import type { ItemChange } from '../../../lib/testing/emulator/tables.ts';
import { SeededRandom } from '../../../lib/testing/seeded-random.ts';
import { VirtualClock } from '../../../lib/testing/virtual-clock.ts';
import type { Library } from '../../mutation/load.ts';
import type { Chooser } from './choices.ts';
import { Network, type NetworkOptions } from './network.ts';

const LEASE_MS = 6_000;
const RETRY_MS = 4_000;
const STRANGER_MS = 11_000;
/** Time at which all steps have ended and all late requests have arrived. */
const PROBE_MS = 70_000;

/** One step of a workflow. It is retried while its error says so: after a crash, by a new process. */
export interface Step {
  readonly does: 'borrow' | 'adopt' | 'release';
  readonly startMs: number;
  /** @default 6000 */
  readonly leaseMs?: number;
  /** @default 50 */
  readonly workMs?: number;
  /** True if its process dies at the end of its work, and nothing retries it. */
  readonly dies?: boolean;
}

export interface ExportPlan {
  readonly options?: NetworkOptions;
  /** Lease of the export. @default an hour */
  readonly leaseMs?: number;
  /** True for one of two permits, beside a holder of the other. @default a lock */
  readonly isPermit?: boolean;
  readonly steps: readonly Step[];
}

interface Process {
  readonly clock: ClientClock;
  readonly holdfast: Holdfast;
}

/**
 * One export, the steps that use it, and a stranger who keeps trying to get its resource. A chooser
 * decides the fate of each request of the exporter and the steps.
 */
export class ExportWorld {
  /** Changes of the export's entry, such as `reserved > borrowed`. */
  readonly transitions = new Set<string>();
  readonly #clock = new VirtualClock({ settles: 'microtasks' });
  readonly #library: Library;
  readonly #plan: ExportPlan;
  readonly #engine: MemoryEngine;
  readonly #network: Network;
  readonly #beliefs = new Map<Hold, Process>();
  /** The entry of a plain adoption that was written, and not undone. */
  #adopter: Holder | undefined;
  #exported: ExportedHold | undefined;
  #validUntilMs = 0;
  #release: 'none' | 'asked' | 'done' = 'none';
  #isUsedUp = false;
  #lastToken = 0;
  #violation: string | undefined;

  constructor(chooser: Chooser, plan: ExportPlan, library: Library) {
    this.#library = library;
    this.#plan = plan;
    this.#engine = new MemoryEngine({
      tables: { memory: ['pk', 'sk'] },
      clock: this.#clock,
      onChange: (change) => {
        this.#network.remember(change);
        this.#checkRow(change);
      },
    });
    this.#network = new Network(this.#clock, this.#engine, chooser, plan.options ?? {});
  }

  /** @throws if a guarantee is broken */
  async play(): Promise<void> {
    const watch = (work: Promise<unknown>) =>
      work.catch((error) => this.#fail(`unexpected: ${error}`));
    let isOver = false;
    void watch(this.#export());
    for (const [index, step] of this.#plan.steps.entries())
      void watch(this.#run(step, `S${index}`));
    void watch(this.#intrude()).then(() => {
      isOver = true;
    });
    while (this.#violation === undefined && !isOver && (await this.#clock.step())) {
      const holders = [...this.#beliefs].filter(
        ([hold, { clock }]) => clock.state !== 'stopped' && hold.remainingMs() > 0,
      );
      if (holders.length > 1) this.#fail('two processes hold it at the same time');
    }
    if (this.#violation !== undefined) throw new Error(this.#violation);
  }

  #process(label: string, { isSpared = false } = {}): Process {
    const clock = this.#clock.clientClock();
    const holdfast = new this.#library.Holdfast({
      engine: isSpared ? this.#engine : this.#network.connect(label, clock),
      clock,
      label,
      random: new SeededRandom(label),
      mode: 'service',
      requestTimeoutMs: 1_000,
    });
    return { clock, holdfast };
  }

  async #try({ holdfast }: Process, leaseMs = LEASE_MS): Promise<Hold | undefined> {
    const resource = this.#plan.isPermit
      ? this.#library.semaphore(holdfast, 'it', { permits: 2 })
      : holdfast.lock('it');
    const attempt = await resource.tryAcquire({ leaseMs });
    return attempt.acquired ? (attempt.hold as Hold) : undefined;
  }

  async #export(): Promise<void> {
    const { leaseMs = 3_600_000, isPermit } = this.#plan;
    if (isPermit) await this.#try(this.#process('neighbor', { isSpared: true }), 3_600_000);
    try {
      const hold = await this.#try(this.#process('exporter'));
      if (hold === undefined) return;
      this.#lastToken = hold.token;
      const validUntilMs = this.#clock.monotonicMs() + leaseMs;
      this.#exported = await this.#library.exportHold(hold, { leaseMs });
      this.#validUntilMs = validUntilMs;
    } catch (error) {
      if (!isHoldfastError(error) || this.#network.calmMs === 0) throw error;
    }
  }

  async #run(step: Step, name: string): Promise<void> {
    await sleep(this.#clock, step.startMs);
    let label = name;
    let process = this.#process(label);
    while (this.#exported !== undefined && this.#clock.monotonicMs() < PROBE_MS - 20_000) {
      const attempt = this.#attempt(step, process, label, this.#exported);
      const outcome = await Promise.race([attempt, this.#whenDead(process, attempt)]);
      if (outcome === 'over' || (outcome === 'dead' && step.dies)) return;
      if (outcome === 'dead') {
        label += "'";
        process = this.#process(label);
      }
      await sleep(this.#clock, RETRY_MS);
    }
  }

  async #whenDead({ clock }: Process, attempt: Promise<unknown>): Promise<'dead'> {
    let isOver = false;
    const stop = () => {
      isOver = true;
    };
    attempt.then(stop, stop);
    while (!isOver && clock.state !== 'stopped') await sleep(this.#clock, 1_000);
    return 'dead';
  }

  async #attempt(step: Step, process: Process, label: string, exported: ExportedHold) {
    try {
      if (step.does === 'release') {
        if (this.#release === 'none') this.#release = 'asked';
        await this.#library.releaseExport(process.holdfast, exported);
        this.#release = 'done';
      } else {
        await this.#adopt(step, process, label, exported);
      }
      return 'over';
    } catch (error) {
      if (isHoldfastError(error, 'export-busy') || isHoldfastError(error, 'store-unavailable')) {
        return 'again';
      }
      if (!isHoldfastError(error, 'export-stale')) throw error;
      const adopter = this.#adopter;
      const isOwn = adopter?.id.startsWith(`${label}/`) && adopter.until > this.#clock.wallMs();
      if (this.#isValid || (isOwn && this.#release === 'none')) {
        this.#fail(`${label} is told that a valid export is stale`);
      }
      return 'over';
    }
  }

  async #adopt(step: Step, process: Process, label: string, exported: ExportedHold) {
    const repeatable = step.does === 'borrow';
    const wasGone = this.#release === 'done' || this.#isUsedUp;
    const options = { repeatable, leaseMs: step.leaseMs ?? LEASE_MS };
    const hold = await this.#library.adopt(process.holdfast, exported, options);
    if (hold.remainingMs() > 0) {
      if (wasGone) this.#fail(`${label} adopts an export that is gone`);
      if (hold.token <= this.#lastToken) this.#fail(`the token of ${label} has not grown`);
      this.#lastToken = hold.token;
    }
    this.#isUsedUp ||= !repeatable;
    this.#beliefs.set(hold, process);
    await sleep(process.clock, step.workMs ?? 50, hold.signal);
    if (step.dies) return process.clock.stop();
    this.#beliefs.delete(hold);
    await hold.release();
  }

  /** Tries for the resource again and again. In the end, it must be free or adoptable. */
  async #intrude(): Promise<void> {
    const process = this.#process('stranger', { isSpared: true });
    while (this.#clock.monotonicMs() < PROBE_MS) {
      await sleep(this.#clock, STRANGER_MS);
      const hold = await this.#try(process);
      if (hold === undefined) continue;
      if (this.#isValid) this.#fail('a stranger gets the resource of a valid export');
      this.#beliefs.set(hold, process);
      await sleep(this.#clock, 1);
      this.#beliefs.delete(hold);
      await hold.release();
    }
    if ((await this.#try(process)) !== undefined) return;
    if (this.#release === 'done') this.#fail('a released export is still reserved');
    // An exporter that dies can't hand over the JSON, nor take the export back.
    if (this.#exported === undefined) return;
    await this.#library.adopt(process.holdfast, this.#exported).catch((error) => {
      this.#fail(`the resource is reserved, but its export is lost: ${error}`);
    });
  }

  /** True while no caller has done anything that may end the export. */
  get #isValid(): boolean {
    const isUntouched = this.#release === 'none' && this.#adopter === undefined;
    return isUntouched && this.#clock.monotonicMs() < this.#validUntilMs;
  }

  #checkRow({ before, after }: ItemChange): void {
    if (after?.revision === undefined || before === undefined) return;
    const [old, row] = [rowOf(before), rowOf(after)];
    const total = row.free + row.holders.length;
    if (total !== (this.#plan.isPermit ? 2 : 1)) this.#fail(`the row has ${total} units`);
    const [from, to] = [old, row].map(({ holders }) =>
      holders.find(({ id }) => !['neighbor', 'stranger'].includes(labelOf(id))),
    );
    if (from === undefined || from.id === to?.id) return;
    const hasExpired = to === undefined && from.until < this.#clock.wallMs();
    this.transitions.add(`${nameState(from)} > ${hasExpired ? 'expired' : nameState(to)}`);
    if (to !== undefined) this.#adopter = nameState(to) === 'adopted' ? to : undefined;
  }

  #fail(violation: string): void {
    this.#violation ??= violation;
  }
}

function nameState(entry: Holder | undefined): string {
  if (entry === undefined) return 'released';
  if (entry.id.includes('+')) return 'borrowed';
  if (entry.id.includes('~')) return 'adopted';
  return entry.isFinal ? 'reserved' : 'held';
}
