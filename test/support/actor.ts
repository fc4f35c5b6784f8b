import type { Holdfast, HoldfastOptions } from '../../lib/index.ts';
import type { Engine, Failure } from '../../lib/table/engine.ts';
import type { ClientClock, ClientClockOptions } from '../../lib/testing/client-clock.ts';
import { FaultEngine } from '../../lib/testing/fault-engine.ts';
import type { ItemHistory } from '../../lib/testing/item-history.ts';
import { SeededRandom } from '../../lib/testing/seeded-random.ts';
import type { VirtualClock } from '../../lib/testing/virtual-clock.ts';

export interface ActorParts extends ClientClockOptions {
  readonly Holdfast: typeof Holdfast;
  readonly label: string;
  readonly trueClock: VirtualClock;
  readonly engine: Engine;
  readonly history: ItemHistory;
  readonly mode?: HoldfastOptions['mode'];
  readonly requestTimeoutMs?: number | undefined;
}

const LATENCY = { fromMs: 5, toMs: 5 };

/** A simulated process with its own clock, network and instance. */
export class Actor {
  readonly label: string;
  readonly clock: ClientClock;
  readonly network: FaultEngine;
  readonly holdfast: Holdfast;
  /** While this is set, every call fails with it and nothing is sent. */
  failing: Failure | undefined;
  /** Number of calls that failed because of {@link failing}. */
  failedCalls = 0;

  constructor(parts: ActorParts) {
    const { label, trueClock, mode = 'service', requestTimeoutMs } = parts;
    this.label = label;
    this.clock = trueClock.clientClock({
      wallOffsetMs: parts.wallOffsetMs,
      driftPpm: parts.driftPpm,
    });
    this.network = new FaultEngine(parts.engine, {
      clock: trueClock,
      latency: LATENCY,
      history: parts.history,
      deliver: (callback) => this.clock.deliver(callback),
    });
    this.holdfast = new parts.Holdfast({
      engine: this.#mayFail(this.network),
      clock: this.clock,
      random: new SeededRandom(label),
      label,
      mode,
      requestTimeoutMs,
    });
  }

  /** Ends the process at once, as SIGKILL does. */
  die(): void {
    this.clock.stop();
  }

  #mayFail(inner: Engine): Engine {
    const unlessFailing = async <Result>(send: () => Promise<Result>) => {
      if (this.failing === undefined) return send();
      this.failedCalls += 1;
      return { kind: 'failed', failure: this.failing } as const;
    };
    return {
      get: (...call) => unlessFailing(() => inner.get(...call)),
      batchGet: (...call) => unlessFailing(() => inner.batchGet(...call)),
      query: (...call) => unlessFailing(() => inner.query(...call)),
      write: (...call) => unlessFailing(() => inner.write(...call)),
      transactWrite: (...call) => unlessFailing(() => inner.transactWrite(...call)),
      transactGet: (...call) => unlessFailing(() => inner.transactGet(...call)),
    };
  }
}
