import type { Hold } from '../../../lib/hold/hold.ts';
import { Holds, type Terms } from '../../../lib/hold/holds.ts';
import type { LocalQueue } from '../../../lib/hold/local-queue.ts';
import { labelOf, type Row, rowOf } from '../../../lib/hold/rows.ts';
import { Holdfast } from '../../../lib/index.ts';
import { createRuntime } from '../../../lib/runtime/runtime.ts';
import { type Attributes, textOfAttributes } from '../../../lib/table/attribute.ts';
import { TableClient } from '../../../lib/table/client.ts';
import type {
  Answer,
  Engine,
  GetResult,
  ItemAddress,
  TransactionResult,
} from '../../../lib/table/engine.ts';
import { MemoryEngine } from '../../../lib/table/memory/engine.ts';
import type { ItemChange } from '../../../lib/table/memory/tables.ts';
import type { ClientClock, ClientClockOptions } from '../../../lib/testing/client-clock.ts';
import { SeededRandom } from '../../../lib/testing/seeded-random.ts';
import { VirtualClock } from '../../../lib/testing/virtual-clock.ts';
import type { Library } from '../../mutation/load.ts';
import { type Call, ScheduledEngine } from '../../simulation/explorer/scheduled-engine.ts';
import { nameOfWrite, type RequestName } from '../../support/request-name.ts';

export const LEASE_MS = 6_000;

/** Scripted delivery of a request and its response. */
export interface Fate {
  /** Additional delay of the request, `undefined` if it never arrives. */
  readonly arrivesAfterMs: number | undefined;
  readonly hasResponse: boolean;
}

const DELIVERED: Fate = { arrivesAfterMs: 0, hasResponse: true };
export const LOST: Fate = { arrivesAfterMs: undefined, hasResponse: false };
export const RESPONSE_LOST: Fate = { arrivesAfterMs: 0, hasResponse: false };

const LACKING = {
  kind: 'failed',
  failure: { reason: 'unsupported', retryable: false, message: 'no transactions' },
} as const;

/** DynamoDB's response to a copy of a request that is still in progress. */
const IN_PROGRESS = {
  kind: 'failed',
  failure: { reason: 'conflict', retryable: true, message: 'TransactionInProgressException' },
} as const;

type StagedLibrary = Pick<Library, 'Holdfast' | 'Holds' | 'TableClient' | 'createRuntime'>;

/** A simulated process with its own clock, network and holds. */
export class Process {
  readonly label: string;
  readonly clock: ClientClock;
  readonly holds: Holds;
  /** Requests that it sent, in order. */
  readonly sent: RequestName[] = [];
  /** True if the table has no transactions. */
  lacksTransactions = false;
  /** True if transactions are still in progress, so that copies of them get no result. */
  isInProgress = false;
  /** Requests that are lost at the moment. */
  isCutOff: (name: RequestName) => boolean = () => false;
  /** True if the network sends each request twice, and returns the second response. */
  isRepeating = false;
  /** Age of the data that an eventually consistent read returns. */
  lagMs = 0;
  readonly engine: Engine;
  readonly #script: { readonly name: RequestName; readonly fate: Fate }[] = [];
  readonly #open: () => Holdfast;
  #holdfast: Holdfast | undefined;

  constructor(
    library: StagedLibrary,
    stage: HoldStage,
    label: string,
    options: ClientClockOptions & { readonly renews?: boolean } = {},
  ) {
    this.label = label;
    this.clock = stage.clock.clientClock({
      wallOffsetMs: options.wallOffsetMs,
      driftPpm: options.driftPpm,
    });
    this.engine = new ScheduledEngine(stage.engine, label, this.clock, (call) =>
      this.#deliver(stage, call),
    );
    this.#open = () =>
      new library.Holdfast({
        ...{ engine: this.engine, table: 'table', namespace: 'stage', label },
        clock: this.clock,
        random: new SeededRandom(`the instance of ${label}`),
        mode: options.renews === false ? 'lambda' : 'service',
      });
    this.holds = new library.Holds(
      library.createRuntime({
        client: new library.TableClient({
          engine: this.engine,
          table: 'table',
          namespace: 'stage',
          label,
          clock: this.clock,
          random: new SeededRandom(label),
          requestTimeoutMs: 1_000,
        }),
        defaultLeaseMs: () => LEASE_MS,
        renews: options.renews ?? true,
      }),
    );
  }

  /** Instance of the library in this process. */
  get holdfast(): Holdfast {
    this.#holdfast ??= this.#open();
    return this.#holdfast;
  }

  /** Ends the process at once, as SIGKILL does. */
  die(): void {
    this.clock.stop();
  }

  /** The local queue for a lock, or for something else. */
  queue(terms: Partial<Terms> = {}): LocalQueue {
    return this.holds.queue({ kind: 'lock', name: 'it', units: 1, limit: 1, ...terms });
  }

  /** Scripts the delivery of the next request with this name. */
  next(name: RequestName, fate: Fate): void {
    this.#script.push({ name, fate });
  }

  count(name: RequestName): number {
    return this.sent.filter((each) => each === name).length;
  }

  #deliver(stage: HoldStage, call: Call): void {
    const name = nameOfCall(call);
    this.sent.push(name);
    const { arrivesAfterMs, hasResponse } = this.#takeFate(name);
    if (arrivesAfterMs === undefined) return;
    stage.clock.startTimer(stage.travelMs + arrivesAfterMs, async () => {
      if (this.isRepeating) void this.#execute(stage, call);
      const response = await this.#execute(stage, call);
      if (!hasResponse) return;
      stage.clock.startTimer(stage.travelMs, () =>
        this.clock.deliver(() => call.respond(response)),
      );
    });
  }

  #takeFate(name: RequestName): Fate {
    const index = this.#script.findIndex((scripted) => scripted.name === name);
    const [scripted] = index < 0 ? [] : this.#script.splice(index, 1);
    return scripted?.fate ?? (this.isCutOff(name) ? LOST : DELIVERED);
  }

  async #execute(stage: HoldStage, call: Call): Promise<Answer | GetResult | TransactionResult> {
    const { isWrite, request } = call;
    const isTransaction = isWrite && request === undefined;
    if (isTransaction && this.isInProgress) return IN_PROGRESS;
    if (isTransaction && this.lacksTransactions) return LACKING;
    const response = await call.execute();
    const mayLag = request !== undefined && 'consistent' in request && !request.consistent;
    if (!mayLag || this.lagMs === 0) return response;
    const item = stage.itemBefore(request, this.lagMs);
    return item === undefined
      ? { ...response, kind: 'missing' }
      : { ...response, kind: 'found', item };
  }
}

function nameOfCall({ isWrite, request }: Call): RequestName {
  if (request === undefined) return isWrite ? 'together' : 'query';
  return 'consistent' in request ? 'read' : nameOfWrite(request);
}

/** A table and simulated processes in virtual time, for scripted schedules. */
export class HoldStage {
  readonly clock = new VirtualClock();
  readonly #changes: (ItemChange & { readonly atMs: number })[] = [];
  readonly engine = new MemoryEngine({
    tables: { table: ['pk', 'sk'] },
    clock: this.clock,
    onChange: (change) => this.#changes.push({ ...change, atMs: this.clock.monotonicMs() }),
  });
  readonly tables = this.engine.tables;
  /** Network latency of each request, and of each response. */
  travelMs = 5;
  /** Largest number of watched holds that believed to be valid at the same time. */
  holdersMax = 0;
  readonly #watched: Hold[] = [];
  readonly #library: StagedLibrary;

  constructor(library: StagedLibrary = { Holdfast, Holds, TableClient, createRuntime }) {
    this.#library = library;
  }

  process(label: string, options?: ClientClockOptions & { readonly renews?: boolean }): Process {
    return new Process(this.#library, this, label, options);
  }

  run<Result>(work: Promise<Result>): Promise<Result> {
    return this.clock.run(work);
  }

  /** Watches a hold from its grant on. {@link advance} updates {@link holdersMax}. */
  watch(wait: Promise<Hold>): void {
    void wait.then((hold) => this.#watched.push(hold));
  }

  async advance(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += 20) {
      await this.clock.advance(Math.min(20, ms - passedMs));
      const held = this.#watched.filter((hold) => hold.remainingMs() > 0);
      this.holdersMax = Math.max(this.holdersMax, held.length);
    }
  }

  /** Lets time pass until the process has the response to another request of this name. */
  async next(process: Process, name: RequestName): Promise<void> {
    const count = process.count(name);
    while (process.count(name) === count) await this.advance(20);
    await this.advance(20);
  }

  /** An item as it was `ms` milliseconds ago. */
  itemBefore({ table, key }: ItemAddress, ms: number): Attributes | undefined {
    const sinceMs = this.clock.monotonicMs() - ms;
    const text = textOfAttributes(key);
    const later = this.#changes.find(
      (change) => change.atMs > sinceMs && textOfAttributes(change.key) === text,
    );
    return later === undefined ? this.tables.peek({ table, key }) : later.before;
  }

  get address(): ItemAddress {
    return this.addressOf('lock', 'it');
  }

  addressOf(kind: string, name: string): ItemAddress {
    return {
      table: 'table',
      key: { pk: { S: `stage#${kind}#${name}` }, sk: { S: `hold#${kind}` } },
    };
  }

  row(name = 'it'): Row {
    return rowOf(this.tables.peek(this.addressOf('lock', name)) ?? {});
  }

  /** Labels of the holders of a lock. */
  holders(name = 'it'): readonly string[] {
    const item = this.tables.peek(this.addressOf('lock', name));
    return item === undefined ? [] : rowOf(item).holders.map(({ id }) => labelOf(id));
  }
}
