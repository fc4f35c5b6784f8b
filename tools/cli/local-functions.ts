import type { EventEntry } from '../../functions/fanout/entries.ts';
import { fanOut, type Outlets } from '../../functions/fanout/fan-out.ts';
import { STREAM_FILTERS } from '../../functions/fanout/filters.ts';
import { sweepGarbage } from '../../functions/garbage/sweep.ts';
import { scanOf } from '../../functions/garbage/table-scan.ts';
import type { BusEvent } from '../../functions/index.ts';
import type { SentinelMessage } from '../../functions/sentinel/queue.ts';
import { partsOf, restartOverdue, serve } from '../../functions/sentinel/serve.ts';
import { DEFAULT_SENTINEL_SECONDS } from '../../functions/settings.ts';
import { Holdfast } from '../../lib/api/holdfast.ts';
import { type LocalTable, StreamBridge, type StreamSource } from '../../lib/local/index.ts';
import { DEFAULT_NAMESPACE } from '../../lib/runtime/options.ts';
import { type Runtime, runtimeOf } from '../../lib/runtime/runtime.ts';
import { DynamoConnection } from '../../lib/table/dynamo/connection.ts';
import type { InvocationContext } from '../../lib/table/invocation.ts';
import { sleep, systemClock } from '../../lib/util/clock.ts';
import { systemRandom } from '../../lib/util/random.ts';

export interface LocalFunctionsOptions {
  readonly local: LocalTable;
  readonly table: string;
  readonly sendHint: Outlets['sendHint'];
  /** The user's function that receives events from the bus. */
  readonly handler: ((event: BusEvent, context: InvocationContext) => Promise<unknown>) | undefined;
}

/** Short, because watchers wait for it. */
const STREAM_POLL_MS = 25;
/** Lambda and SQS wait a minute before they retry, which is too long for development. */
const RETRY_MS = 5_000;
/** Lambda also gives an event up after three attempts. */
const TRIES_MAX = 3;
/** Lambda's longest time limit, which leaves time for a debugger. */
const TIME_LIMIT_MS = 15 * 60_000;
const INTERVAL_MS = DEFAULT_SENTINEL_SECONDS * 1_000;
const UPKEEP_MS = 10 * 60_000;
const UPKEEP = { budgetMs: 10_000, unitsPerSecond: 1_000 };

/**
 * Runs the functions of the AWS stack on a local table: one passes changes on, one finds dead
 * members, and one deletes old rows, since the local table doesn't expire them. Rollouts are never
 * aborted automatically, because there are no alarms.
 */
export class LocalFunctions implements AsyncDisposable {
  readonly #options: LocalFunctionsOptions;
  readonly #stopping = new AbortController();
  readonly #instances = new Map<string, Holdfast>();
  readonly #bridge: StreamBridge;
  readonly #upkeep: Promise<void>;

  static async start(options: LocalFunctionsOptions): Promise<LocalFunctions> {
    return new LocalFunctions(options, await options.local.changes(options.table));
  }

  private constructor(options: LocalFunctionsOptions, source: StreamSource) {
    this.#options = options;
    const outlets: Outlets = {
      putEvents: async (entries) => {
        for (const entry of entries) void this.#deliver(entry);
        return entries.map(() => undefined);
      },
      sendHint: options.sendHint,
      sendStart: (group) => this.#send({ kind: 'start', ...group }, 0),
    };
    this.#bridge = new StreamBridge({
      source,
      pollMs: STREAM_POLL_MS,
      mapping: { filters: Object.values(STREAM_FILTERS), reportsItemFailures: true },
      invoke: async ({ Records }) => {
        const settings = { eventBus: 'local', memberMetadata: false, nowMs: systemClock.wallMs() };
        return (await fanOut(Records, outlets, settings)).response;
      },
    });
    this.#upkeep = this.#keepUp();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#bridge.settled();
    await this.#bridge.stop();
    this.#stopping.abort();
    await this.#upkeep;
    await Promise.all([...this.#instances.values()].map((holdfast) => holdfast.close()));
  }

  /** Calls the user's function with an event, in place of the event bus. */
  async #deliver({ Source: source, DetailType, Detail }: EventEntry): Promise<void> {
    const { handler } = this.#options;
    if (handler === undefined) return;
    await this.#retry(TRIES_MAX, 0, () =>
      handler({ source, 'detail-type': DetailType, detail: JSON.parse(Detail) }, newContext()),
    );
  }

  /** Stands in for the sentinel's queue: delivers a message until the sentinel has handled it. */
  async #send(message: SentinelMessage, delayMs: number): Promise<void> {
    const { table } = this.#options;
    const send = (next: SentinelMessage, nextMs: number) => this.#send(next, nextMs);
    // Not awaited: sending only puts the message in the queue.
    void this.#retry(Number.POSITIVE_INFINITY, delayMs, (receives) => {
      const parts = { table, intervalMs: INTERVAL_MS, send };
      return serve(message, receives, partsOf(this.#runtimeIn(message.namespace), parts));
    });
  }

  async #keepUp(): Promise<void> {
    const { signal } = this.#stopping;
    const { local, table } = this.#options;
    const runtime = this.#runtimeIn(DEFAULT_NAMESPACE);
    const connection = new DynamoConnection({ client: local.clientConfig });
    const scan = scanOf(table, connection);
    while (!signal.aborted) {
      await this.#retry(1, 0, async () => {
        await sweepGarbage(
          { table, scan, engine: runtime.client.engine, clock: systemClock },
          UPKEEP,
        );
        await restartOverdue(runtime, table, (message, delayMs) => this.#send(message, delayMs));
      });
      await sleep(systemClock, UPKEEP_MS, signal);
    }
    connection.close();
  }

  /** Calls a function until it succeeds, and logs each error. */
  async #retry(
    triesMax: number,
    delayMs: number,
    call: (number: number) => Promise<unknown>,
  ): Promise<void> {
    const { signal } = this.#stopping;
    await sleep(systemClock, delayMs, signal);
    for (let number = 1; number <= triesMax && !signal.aborted; number += 1) {
      try {
        await call(number);
        return;
      } catch (error) {
        if (!signal.aborted) console.error(error);
        await sleep(systemClock, RETRY_MS, signal);
      }
    }
  }

  #runtimeIn(namespace: string): Runtime {
    const { local, table } = this.#options;
    const { clientConfig } = local;
    const known = this.#instances.get(namespace);
    const holdfast =
      known ?? new Holdfast({ table, namespace, clientConfig, label: 'holdfast dev' });
    this.#instances.set(namespace, holdfast);
    return runtimeOf(holdfast);
  }
}

/** The parts of Lambda's `context` that handlers usually read. */
function newContext(): InvocationContext & Record<'awsRequestId' | 'functionName', string> {
  const deadlineMs = systemClock.monotonicMs() + TIME_LIMIT_MS;
  return {
    awsRequestId: systemRandom.id(),
    functionName: 'holdfast-dev',
    getRemainingTimeInMillis: () => Math.max(0, Math.floor(deadlineMs - systemClock.monotonicMs())),
  };
}
