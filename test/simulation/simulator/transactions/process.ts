import type { Engine } from '../../../../lib/core/table/engine.ts';
import type { Holdfast } from '../../../../lib/index.ts';
import type { Sequence } from '../../../../lib/naming/index.ts';
import type { ClientClock } from '../../../../lib/testing/client-clock.ts';
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import type { Transactions } from '../../../../lib/transaction/index.ts';
import type { Fleet } from '../../../support/git/releases.ts';
import type { FewSockets } from '../few-sockets.ts';
import { createHoldfast, sequence, transactions } from '../releases.ts';
import { ProcessEngine, type ProcessEngineOptions } from './faults.ts';

/** Names of the library's own table and of the table with the items. */
const COORDINATION = 'coordination';
export const ITEMS = 'items';

/** Key attributes of both tables. */
export const TABLES = { [COORDINATION]: ['pk', 'sk'], [ITEMS]: ['id'] } as const;

/** Maximum error of a process's wall clock. */
export const WALL_OFFSET_MS = 10 * 60_000;

/** A process with its own clock, network and instance. */
export interface Client {
  readonly name: string;
  readonly release: Fleet;
  readonly clock: ClientClock;
  readonly random: SeededRandom;
  readonly engine: Engine;
  readonly holdfast: Holdfast;
  readonly shop: Transactions;
  readonly sequence: (name: string) => Sequence;
  readonly isAlive: () => boolean;
  /** True if callers abort at any moment, so that requests leave the queue for sockets unsent. */
  readonly isImpatient: boolean;
}

export interface ProcessOptions extends ProcessEngineOptions {
  readonly name: string;
  /** @default 'current' */
  readonly release?: Fleet | undefined;
  readonly requestTimeoutMs: number;
  /** @default no limit */
  readonly sockets?: FewSockets | undefined;
}

/** Starts a process whose transactions meet faults, in virtual or in real time. */
export function startProcess(options: ProcessOptions): Client {
  const { name, clock, random, requestTimeoutMs, sockets, release = 'current' } = options;
  const network = { ...options, random: random.fork('network') };
  const limit = (engine: Engine) => sockets?.limit(engine) ?? engine;
  const holdfast = createHoldfast(
    { release },
    {
      // Locks and sequences have no faults here, because this tests transactions.
      engine: limit(new ProcessEngine({ ...network, rates: () => ({}) })),
      table: COORDINATION,
      clock,
      random: random.fork('library'),
      label: name,
      mode: 'service',
      requestTimeoutMs,
    },
  );
  sockets?.watch(holdfast);
  const engine = limit(new ProcessEngine(network));
  return {
    name,
    release,
    clock,
    random,
    engine,
    holdfast,
    shop: transactions(holdfast, { tables: { [ITEMS]: ['id'] }, engine }),
    sequence: (of) => sequence(holdfast, of),
    isAlive: () => clock.state !== 'stopped',
    isImpatient: sockets !== undefined,
  };
}
