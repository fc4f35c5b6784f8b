import { type Clock, sleep } from '../../lib/core/util/clock.ts';
import type { Holdfast, HoldfastOptions } from '../../lib/index.ts';
import {
  type FaultEngine,
  SeededRandom,
  type VirtualClock,
  VirtualTable,
  type VirtualTableOptions,
} from '../../lib/testing/index.ts';
import { VirtualFunction } from '../../lib/testing/virtual-function.ts';
import { createHoldfast } from '../../test/simulation/simulator/releases.ts';
import type { Fleet } from '../../test/support/git/releases.ts';
import type { Scale } from '../common/report.ts';
import { ROUND_TRIP_MS } from '../fleet-size/world.ts';

export const RELEASE = (process.env.RELEASE ?? 'current') as Fleet;
/** The application's own table. */
export const DATA = 'data';
export const TABLES = { [DATA]: ['id'] } as const;
/** As behind API Gateway. */
export const TIMEOUT_MS = 29_000;
/** Lambda's list prices, for 512 MB. */
const LAMBDA_DOLLARS = { invocation: 0.2e-6, ms: (0.5 * 16.6667e-6) / 1_000 };
/** Labels are stored in rows, so their length counts. */
const LABEL = 'shop-checkout/0f3a9c1e77';

/** What the code of a function or a service has. */
export interface Host {
  readonly holdfast: Holdfast;
  readonly clock: Clock;
  readonly network: FaultEngine;
}

/** Serves the request with this number. */
export type Handler = (request: number) => Promise<unknown>;

export interface Deployment {
  /** Long-running processes that share the requests at random. @default a Lambda function */
  readonly services?: number | undefined;
  /** Beyond that many, Lambda rejects invocations. @default 1000, its usual quota */
  readonly environments?: number;
  readonly coldStartMs?: number;
  readonly timeoutMs?: number | undefined;
}

/** A busy table, and the functions and services that use it. */
export class LoadWorld {
  readonly scale: Scale;
  readonly table: VirtualTable;
  readonly clock: VirtualClock;
  readonly random: SeededRandom;
  /** Requests to commit a transaction, including the cancelled ones. */
  commits = 0;
  #lambdaDollars = 0;

  constructor(scale: Scale, options: VirtualTableOptions & { readonly seed: number }) {
    this.scale = scale;
    this.table = new VirtualTable({
      ...options,
      tables: TABLES,
      onRequest: ({ operation }) => {
        if (operation === 'transact-write') this.commits += 1;
      },
    });
    this.clock = this.table.clock;
    this.random = new SeededRandom(options.seed);
    this.table.capacity.throttles = true;
    this.setRoundTrip(ROUND_TRIP_MS);
  }

  get nowMs(): number {
    return this.clock.monotonicMs();
  }

  /** The bill of DynamoDB and Lambda so far. */
  get dollars(): number {
    return this.table.capacity.bill().dollars + this.#lambdaDollars;
  }

  sleep(durationMs: number): Promise<void> {
    return sleep(this.clock, durationMs);
  }

  /** From now on, every request takes this long, give or take a fifth. */
  setRoundTrip(roundTripMs: number): void {
    this.table.setLatency({ fromMs: 0.4 * roundTripMs, toMs: 0.6 * roundTripMs });
  }

  service(): Host {
    const { clock, network, random } = this.table.connect();
    const holdfast = create({ mode: 'service', label: LABEL, engine: network, clock, random });
    return { holdfast, clock, network };
  }

  /** `init` is the code outside the handler. */
  deploy(init: (host: Host) => Handler, deployment: Deployment = {}): Handler {
    const { services = 0 } = deployment;
    if (services === 0) return this.#deployFunction(init, deployment);
    const handlers = Array.from({ length: services }, () => init(this.service()));
    return (request) => this.random.pick(handlers)(request);
  }

  #deployFunction(init: (host: Host) => Handler, deployment: Deployment): Handler {
    const { environments = 1_000, coldStartMs = 0, timeoutMs = TIMEOUT_MS } = deployment;
    const { network, random } = this.table.connect();
    const deployed = new VirtualFunction<number>(
      { clock: this.clock, network, random, createHoldfast: create },
      LABEL,
      async ({ holdfast, clock }) => {
        await sleep(clock, coldStartMs);
        return holdfast.handler(init({ holdfast, clock, network }));
      },
      { timeoutMs },
    );
    let running = 0;
    return async (request) => {
      if (running >= environments) throw new Error('Lambda has no environment left');
      const startMs = this.nowMs;
      running += 1;
      try {
        return await deployed.invoke(request);
      } finally {
        running -= 1;
        this.#lambdaDollars +=
          LAMBDA_DOLLARS.invocation + LAMBDA_DOLLARS.ms * (this.nowMs - startMs);
      }
    };
  }
}

function create(options: HoldfastOptions): Holdfast {
  return createHoldfast({ release: RELEASE }, options);
}
