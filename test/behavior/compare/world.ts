import type { Engine } from '../../../lib/core/table/engine.ts';
import { sleep } from '../../../lib/core/util/clock.ts';
import type { Clock, Holdfast, HoldfastOptions } from '../../../lib/index.ts';
import type { Range } from '../../../lib/testing/fault-plan.ts';
import {
  type ClientClock,
  type FaultEngine,
  type VirtualConnection,
  type VirtualFunctionOptions,
  type VirtualInit,
  VirtualTable,
} from '../../../lib/testing/index.ts';
import { VirtualFunction } from '../../../lib/testing/virtual-function.ts';
import type { Library } from '../../mutation/load.ts';
import { withSockets } from '../../support/stage/sockets.ts';
import { Dice } from './dice.ts';
import type { Load } from './load.ts';
import { Tally } from './tally.ts';
import { Trace } from './trace.ts';

export const TABLES = { items: ['id'] };

/** Time for which a blocked event loop runs between two steps. */
const UNBLOCKED_MS = 1;

type Machines = Pick<Load, 'wayMs' | 'sockets' | 'blockMs'>;

/** A service, or an environment of a function. */
export interface Process {
  readonly holdfast: Holdfast;
  readonly clock: Clock;
}

export interface Service extends Process {
  /** Ends the process as a crash does, so that it releases nothing. */
  kill(): void;
  /** Runs `work` at once, or when the event loop is no longer blocked. */
  run<Result>(work: () => Promise<Result>): Promise<Result>;
}

/**
 * The table, the network, and Lambda of one run. They are today's models for every version, so a
 * change of the test tools can neither hide a difference nor cause one.
 */
export class World {
  /** The version that the processes run. */
  readonly lib: Library;
  readonly table: VirtualTable;
  readonly usualLatency: Range;
  /** Decides which requests a bad period hits. */
  readonly luck: Dice;
  /** Differs for each run, because a killed subscriber leaves its event in the library's globals. */
  readonly namespace: string;
  readonly tally = new Tally();
  readonly trace: Trace;
  /** The connections that bad periods affect. */
  readonly networks: FaultEngine[] = [];
  readonly #counts = new Map<string, number>();
  readonly #machines: Machines;

  constructor(lib: Library, machines: Machines, seed: string) {
    const { wayMs } = machines;
    const latency = { fromMs: 0.5 * wayMs, toMs: 1.5 * wayMs };
    this.lib = lib;
    this.#machines = machines;
    this.usualLatency = latency;
    this.table = new VirtualTable({ tables: TABLES, latency, reservationMs: 12, seed });
    this.table.capacity.throttles = true;
    this.trace = new Trace(this.table.clock);
    this.luck = new Dice(`luck/${seed}`);
    this.namespace = `n${this.luck.uint32()}`;
  }

  get nowMs(): number {
    return this.table.clock.monotonicMs();
  }

  sleep(durationMs: number): Promise<void> {
    return sleep(this.table.clock, durationMs);
  }

  /** Returns how often `what` has happened, including this time. */
  count(what: string): number {
    const count = (this.#counts.get(what) ?? 0) + 1;
    this.#counts.set(what, count);
    return count;
  }

  setLatency(latency: Range): void {
    for (const network of this.networks) network.setLatency(latency);
  }

  /** Starts a service whose network never fails, for the changes that others should see. */
  startOperator(): Process {
    return this.#serviceOn(this.table.connect(), 'operator');
  }

  startService(label: string): Service {
    const connection = this.#connect();
    const { blockMs } = this.#machines;
    if (blockMs !== undefined) void this.#keepBlocking(connection.clock, blockMs);
    return this.#serviceOn(connection, label);
  }

  deploy<Event>(
    name: string,
    init: VirtualInit<Event, unknown>,
    options: VirtualFunctionOptions,
  ): VirtualFunction<Event> {
    const { lib, table, namespace } = this;
    const connection = this.#connect();
    const engine = this.trace.watch(name, connection.network);
    // Each environment has a pool of its own.
    const createHoldfast = (own: HoldfastOptions) =>
      new lib.Holdfast({ ...own, engine: own.engine && this.#pooled(own.engine) });
    return new VirtualFunction(
      { ...connection, engine, clock: table.clock, createHoldfast },
      name,
      init,
      { ...options, namespace },
    );
  }

  #connect(): VirtualConnection {
    const connection = this.table.connect();
    this.networks.push(connection.network);
    return connection;
  }

  #pooled(engine: Engine): Engine {
    const { sockets } = this.#machines;
    return sockets === undefined ? engine : withSockets(engine, sockets);
  }

  /** As in Node, the timers that a step has delayed fire before its responses are read. */
  async #keepBlocking(clock: ClientClock, blockMs: number): Promise<void> {
    // Dice of its own, so that the steps don't depend on what a version has sent.
    const dice = new Dice(this.luck.uint32());
    while (clock.state !== 'stopped') {
      clock.pause();
      await this.sleep(dice.between(blockMs / 2, blockMs));
      clock.resume('timers-first');
      await this.sleep(UNBLOCKED_MS);
    }
  }

  #serviceOn({ clock, network, random }: VirtualConnection, label: string): Service {
    const { lib, namespace } = this;
    const engine = this.#pooled(this.trace.watch(label, network));
    const options = { mode: 'service', namespace, label, engine, clock, random } as const;
    const run: Service['run'] = (work) =>
      clock.state === 'paused' ? new Promise<void>((go) => clock.deliver(go)).then(work) : work();
    return { holdfast: new lib.Holdfast(options), clock, kill: () => clock.stop(), run };
  }
}
