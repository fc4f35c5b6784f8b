import {
  parseMessage,
  type SentinelMessage,
  textOfMessage,
} from '../../../functions/sentinel/queue.ts';
import { addressOf, chainOf } from '../../../functions/sentinel/rows.ts';
import { partsOf, restartOverdue, type Served, serve } from '../../../functions/sentinel/serve.ts';
import { runtimeOf } from '../../../lib/core/runtime/runtime.ts';
import type { JoinOptions, Membership } from '../../../lib/group/index.ts';
import * as groups from '../../../lib/group/index.ts';
import { Holdfast } from '../../../lib/index.ts';
import { LocalQueue } from '../../integration/functions/local-queue.ts';
import type { Library } from '../../mutation/load.ts';
import type { Process } from '../stage/simulated-process.ts';
import { GroupStage, LEASE_MS } from './groups.ts';

const PRESENT = { ...groups, Holdfast, runtimeOf, serve, partsOf, restartOverdue };
export type Sentinels = Pick<Library, Exclude<keyof typeof PRESENT, keyof typeof groups> | 'group'>;

export const INTERVAL_MS = 10_000;
export const VISIBILITY_MS = 20_000;
/** Allowance for the error of the table's clock and a few requests. */
const CLOCK_MS = 4_000;
/** Time until a dead member is removed, if nothing goes wrong. */
export const BOUND_MS = LEASE_MS + 1.5 * INTERVAL_MS + CLOCK_MS;
/** After this time without a failure, no copies of messages are left. */
export const QUIET_MS = VISIBILITY_MS + 3 * INTERVAL_MS;
/** Delay from a write until the stream calls the function. */
const STREAM_LAG_MS = 300;
const INVOCATION_MS = 20_000;
const TABLE = 'memory';
const GROUP = { namespace: 'default', group: 'it' };

/** Point at which a function dies: before or after a step takes effect. */
export type Crash = 'before' | 'after';

/** A stage with the sentinel's function and its queue. */
export class SentinelStage extends GroupStage {
  readonly queue: LocalQueue;
  readonly served: Served[] = [];
  /** Number of requests to the table and messages sent. */
  steps = 0;
  crashAt: (step: number) => Crash | undefined = () => undefined;
  crashes = 0;
  /** Runs between the sweep of a group and the steps that follow from it. */
  afterSweep: () => Promise<void> = async () => undefined;
  readonly #sentinels: Sentinels;
  readonly #idle: Process[] = [];
  #started = 0;

  constructor(library: Sentinels = PRESENT) {
    super(library);
    this.#sentinels = library;
    this.queue = new LocalQueue({
      clock: this.clock,
      ...{ visibilityMs: VISIBILITY_MS, receivesMax: 5 },
      consume: async ({ body, attributes }) => {
        const instance = this.#idle.pop() ?? this.#cold();
        const runtime = this.#invoke(instance);
        const parts = this.#sentinels.partsOf(runtime, {
          table: TABLE,
          intervalMs: INTERVAL_MS,
          send: (message, delayMs) => this.#send(instance, message, delayMs),
        });
        const sweep: typeof parts.sweep = async (group) => {
          const report = await parts.sweep(group);
          await this.afterSweep();
          return report;
        };
        const receives = Number(attributes.ApproximateReceiveCount);
        this.served.push(
          await this.#sentinels.serve(parseMessage(body), receives, { ...parts, sweep }),
        );
        this.#idle.push(instance);
      },
    });
  }

  /** Lets a member join. The sentinel learns of it by the stream. */
  override async enters(process: Process, options: JoinOptions = {}): Promise<Membership> {
    const membership = await super.enters(process, options);
    this.tellOfJoin();
    return membership;
  }

  /** Runs the hourly schedule, or with `isQueueNew` what the local stack does at its start. */
  async restart(options?: Parameters<typeof restartOverdue>[3]): Promise<number> {
    const instance = this.#cold();
    const runtime = this.#invoke(instance);
    const send = (message: SentinelMessage, delayMs: number) =>
      this.#send(instance, message, delayMs);
    return (await this.run(this.#sentinels.restartOverdue(runtime, TABLE, send, options)))
      .restarted;
  }

  get chain() {
    return chainOf(this.engine.tables.peek(addressOf(TABLE, GROUP)) ?? {});
  }

  /** Number of messages on their way that would continue the chain. */
  get links(): number {
    return this.queue.pending.filter((body) => body.includes('"link"')).length;
  }

  isMember(id: string): boolean {
    return this.members().includes(id);
  }

  /** Sends the message by which the fan-out reports a join. */
  tellOfJoin(): void {
    this.queue.send(textOfMessage({ kind: 'start', ...GROUP }), STREAM_LAG_MS);
  }

  #invoke({ holdfast }: Process) {
    holdfast.beginInvocation({ getRemainingTimeInMillis: () => INVOCATION_MS });
    return this.#sentinels.runtimeOf(holdfast);
  }

  #cold(): Process {
    this.#started += 1;
    const label = `function-${this.#started}`;
    const instance: Process = this.process(label, {
      mode: 'lambda',
      atTable: (_, next) => this.#step(instance, next),
    });
    return instance;
  }

  #send(instance: Process, message: SentinelMessage, delayMs: number): Promise<void> {
    return this.#step(instance, async () => this.queue.send(textOfMessage(message), delayMs));
  }

  /** Runs a step, or lets the process die before or after it. */
  async #step<Result>(instance: Process, effect: () => Promise<Result>): Promise<Result> {
    this.steps += 1;
    const crash = this.crashAt(this.steps);
    const response = crash === 'before' ? undefined : await effect();
    if (crash === undefined) return response as Result;
    this.crashes += 1;
    instance.die();
    return new Promise<never>(() => undefined);
  }
}
