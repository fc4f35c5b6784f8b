import type { Engine, Failure } from '../../../lib/core/table/engine.ts';
import type { Holdfast, HoldfastOptions } from '../../../lib/index.ts';
import {
  type ClientClock,
  type ConnectionOptions,
  type FaultEngine,
  type Interceptor,
  intercept,
  type ScriptedFault,
  SeededRandom,
  type VirtualProcess,
} from '../../../lib/testing/index.ts';
import type { Library } from '../../mutation/load.ts';
import { nameOfCall, type RequestName } from './request-name.ts';
import { withSockets } from './sockets.ts';

export interface ProcessOptions
  extends Omit<ConnectionOptions, 'engine'>,
    Pick<HoldfastOptions, 'namespace' | 'mode' | 'requestTimeoutMs' | 'random' | 'hints'> {
  /** Runs in place of each request that gets through the network. */
  readonly atTable?: Interceptor | undefined;
  /** Size of its pool of sockets. @default no pool, as with every engine in memory */
  readonly sockets?: number | undefined;
  /** Another release. @default the library of the stage */
  readonly library?: Pick<Library, 'Holdfast'>;
}

export interface ProcessParts extends ProcessOptions, Omit<VirtualProcess, 'holdfast'> {
  readonly library: Pick<Library, 'Holdfast'>;
  readonly label: string;
}

/** A process on a stage. Its `network` makes the faults; this class aims them by request names. */
export class Process implements VirtualProcess {
  readonly label: string;
  readonly clock: ClientClock;
  readonly network: FaultEngine;
  /** What its instance sends requests to. */
  readonly engine: Engine;
  readonly holdfast: Holdfast;
  /** Requests that it sent, in order, whether or not they arrived. */
  readonly sent: RequestName[] = [];
  /** Requests that are lost at the moment. */
  isCutOff: (name: RequestName) => boolean = () => false;
  /** While this is set, every call fails with it and nothing is sent. */
  failing: Failure | undefined;

  constructor(parts: ProcessParts) {
    const { label, clock, network, namespace, mode = 'service', requestTimeoutMs } = parts;
    this.label = label;
    this.clock = clock;
    this.network = network;
    network.onEvery({ kind: 'drop' }, (call) => this.isCutOff(nameOfCall(call)));
    this.engine = intercept(network, async (call, next) => {
      if (this.failing !== undefined) return { kind: 'failed', failure: this.failing };
      this.sent.push(nameOfCall(call));
      return next();
    });
    this.holdfast = new parts.library.Holdfast({
      engine: parts.sockets ? withSockets(this.engine, parts.sockets) : this.engine,
      clock,
      // By label, so that one more process in a scenario doesn't change the others.
      random: parts.random ?? new SeededRandom(label),
      label,
      namespace,
      mode,
      requestTimeoutMs,
      hints: parts.hints,
    });
  }

  /** Ends the process at once, as SIGKILL does. */
  die(): void {
    this.clock.stop();
  }

  /** Adds a fault to the next request with this name, even while the process is cut off. */
  next(name: RequestName, fault: ScriptedFault): void {
    this.network.onNext(fault, (call) => nameOfCall(call) === name);
  }

  count(name: RequestName): number {
    return this.sent.filter((each) => each === name).length;
  }
}
