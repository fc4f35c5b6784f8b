import { Holdfast, type HoldfastOptions } from '../../lib/index.ts';
import type { Engine } from '../../lib/table/engine.ts';
import { MemoryEngine } from '../../lib/table/memory/engine.ts';
import type { ClientClockOptions } from '../../lib/testing/client-clock.ts';
import { ItemHistory } from '../../lib/testing/item-history.ts';
import { VirtualClock } from '../../lib/testing/virtual-clock.ts';
import type { Library } from '../mutation/load.ts';
import { Actor } from './actor.ts';
import { Ledger } from './ledger.ts';
import { Rows } from './rows.ts';

export interface ActorOptions extends ClientClockOptions {
  readonly mode?: HoldfastOptions['mode'];
  readonly requestTimeoutMs?: number | undefined;
  /** Engine behind its network. @default the shared table, with requests recorded in the ledger */
  readonly engine?: Engine;
}

const UNDATED = { 'date-missing': 1 };

/** A table and simulated processes in virtual time, for scripted scenarios. */
export class Stage {
  readonly clock = new VirtualClock();
  /** Records every request that reaches the table. */
  readonly ledger = new Ledger(this.clock);
  readonly history = new ItemHistory(this.clock);
  readonly engine = new MemoryEngine({
    clock: this.clock,
    onRequest: (request) => this.ledger.charge(request),
    onChange: this.history.record,
  });
  readonly table = new Rows(this.engine);
  readonly #library: Pick<Library, 'Holdfast'>;
  readonly #actors: Actor[] = [];
  #isDated = true;

  /** @param library the library, or a copy of it with a planted bug */
  constructor(library: Pick<Library, 'Holdfast'> = { Holdfast }) {
    this.#library = library;
  }

  /** False leaves out the `Date` of responses, which tells clients the table's time. */
  set dated(isDated: boolean) {
    this.#isDated = isDated;
    for (const { network } of this.#actors) network.setRates(isDated ? {} : UNDATED);
  }

  /** Starts a process. Each request and each response takes 5 ms. */
  actor(label: string, options: ActorOptions = {}): Actor {
    const { Holdfast } = this.#library;
    const actor = new Actor({
      Holdfast,
      label,
      trueClock: this.clock,
      history: this.history,
      engine: this.ledger.watch(label, this.engine),
      ...options,
    });
    if (!this.#isDated) actor.network.setRates(UNDATED);
    this.#actors.push(actor);
    return actor;
  }

  /** Starts processes and lets each make a call, so that they know the table's time. */
  async actors<Labels extends readonly string[]>(
    ...labels: Labels
  ): Promise<{ readonly [index in keyof Labels]: Actor }> {
    const actors = labels.map((label) => this.actor(label));
    for (const actor of actors) await this.run(actor.holdfast.lock('earlier').explain());
    this.ledger.clear();
    return actors as { [index in keyof Labels]: Actor };
  }

  /** Lets time pass until `work` has ended. */
  run<Result>(work: Promise<Result>, limitMs?: number): Promise<Result> {
    return this.clock.run(work, limitMs);
  }

  advance(durationMs: number): Promise<void> {
    return this.clock.advance(durationMs);
  }

  /** Lets time pass until `condition` holds. */
  async until(condition: () => boolean, limitMs = 120_000): Promise<void> {
    const deadlineMs = this.clock.monotonicMs() + limitMs;
    await this.clock.settle();
    while (!condition()) {
      if (this.clock.monotonicMs() > deadlineMs) throw new Error(`not within ${limitMs} ms`);
      if (!(await this.clock.step())) throw new Error('no timer is left to bring it about');
    }
  }
}
