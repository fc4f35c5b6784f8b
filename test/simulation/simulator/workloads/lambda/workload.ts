import { sleep } from '../../../../../lib/core/util/clock.ts';
import { type HoldfastErrorCode, isHoldfastError } from '../../../../../lib/core/util/errors.ts';
import type { SeededRandom } from '../../../../../lib/testing/seeded-random.ts';
import {
  InvocationError,
  VirtualFunction,
  type VirtualFunctionOptions,
  type VirtualHandler,
  type VirtualInit,
} from '../../../../../lib/testing/virtual-function.ts';
import type { SimulatedClient } from '../../client.ts';
import { logUniform } from '../../faults.ts';
import { createHoldfast } from '../../releases.ts';
import type { RowChange } from '../../table.ts';
import type { CheckResult, Workload } from '../../workload.ts';
import type { World } from '../../world.ts';
import { Endings } from '../session.ts';
import { type Call, FEATURES, openGlobals } from './features.ts';
import { LambdaRecord } from './record.ts';

/** Errors that competition explains, in addition to those of faults. */
const REFUSALS: readonly HoldfastErrorCode[] = [
  'export-stale',
  'export-busy',
  'slots-full',
  'name-taken',
  'config-missing',
  'ids-exhausted',
  'transaction-timeout',
  'transaction-conflict',
];

/** The event of a function is the code that its handler runs. */
type Task = (call: Call) => Promise<unknown>;

interface Deployment extends VirtualFunctionOptions {
  /** Uses `holdfast.handler`, and otherwise `beginInvocation`. */
  readonly isWrapped: boolean;
}

/**
 * Each client is a machine that runs a Lambda function. Its environments are frozen, killed, shared
 * by invocations or copied from a snapshot, while they use a few of the public features.
 */
export class LambdaWorkload implements Workload {
  readonly clientNames: readonly string[];
  readonly #features: readonly string[];
  readonly #gapMsMax: number;
  readonly #record = new LambdaRecord();
  readonly #endings = new Endings();
  readonly #exports: Call['exports'] = [];
  /** Attribute names of each row, which contain the labels of holders and waiters. */
  readonly #rows = new Map<string, readonly string[]>();
  readonly #traffic: Record<string, number> = {};

  /** @param features by default four, so that functions often meet */
  constructor(random: SeededRandom, features?: readonly string[]) {
    this.clientNames = Array.from({ length: random.integer(2, 4) }, (_, at) => `fn-${at + 1}`);
    this.#features =
      features ?? Array.from({ length: 4 }, () => random.pick(Object.keys(FEATURES)));
    this.#gapMsMax = random.pick([3_000, 120_000]);
  }

  async program(client: SimulatedClient, world: World): Promise<void> {
    const { random } = client;
    // The other kinds need access to the internals of the instance.
    const kind = client.isPrevious ? 'plain' : random.pick(['plain', 'overlapping', 'snapshot']);
    const deployment: Deployment = {
      isWrapped: random.chance(0.7),
      timeoutMs: random.pick([3_000, 10_000, 40_000]),
      frozenClock: random.pick(['runs', 'stops'] as const),
      concurrency: kind === 'overlapping' ? 8 : 1,
      snapshot: kind === 'snapshot',
    };
    const fn = this.#deploy(client, world, client.name, deployment);
    while (world.phase !== 'ending') {
      await Promise.all(
        Array.from({ length: random.integer(1, 3) }, () => this.#invoke(fn, client)),
      );
      await sleep(client.clock, logUniform(random, 10, this.#gapMsMax));
    }
    fn.kill();
    await this.#checkInCalm(client, world, deployment);
  }

  onChange({ pk, sk, attributes }: RowChange): void {
    this.#rows.set(`${pk} ${sk}`, Object.keys(attributes ?? {}));
  }

  check(): readonly CheckResult[] {
    return this.#record.check();
  }

  traffic(): Readonly<Record<string, number>> {
    return { ...this.#traffic, ...this.#endings.counts };
  }

  #deploy(
    client: SimulatedClient,
    world: World,
    label: string,
    { isWrapped, ...options }: Deployment,
  ): VirtualFunction<Task> {
    // If one clock stops and the other is set back, nothing shows the length of a freeze.
    const isBlind = options.frozenClock === 'stops' && world.faultProfile.nemeses.has('wall-step');
    // The monotonic clock also stands between a snapshot and its copies.
    const knowsAges = !(options.snapshot && world.faultProfile.nemeses.has('wall-step'));
    const init: VirtualInit<Task, unknown> = async (environment) => {
      const { holdfast } = environment;
      const globals = openGlobals(holdfast);
      await this.#warmUp(globals).catch((error: unknown) => this.#expect(error));
      const shared = {
        client,
        world,
        isWrapped,
        knowsAges,
        record: this.#record,
        exports: this.#exports,
      };
      const handler: VirtualHandler<Task, unknown> = (task, context) => {
        if (!isWrapped) holdfast.beginInvocation(context);
        const name = `${label}.${this.#count('invocations')}`;
        const before = client.clock.state === 'running' ? disturbances(world) : undefined;
        const isUndisturbed = () => !isBlind && disturbances(world) === before;
        return task({ ...environment, ...globals, ...shared, name, context, isUndisturbed });
      };
      return isWrapped ? holdfast.handler(handler) : handler;
    };
    const { clock, random, network, engine } = client;
    const host = {
      clock,
      random,
      network,
      engine,
      createHoldfast: createHoldfast.bind(null, client),
    };
    return new VirtualFunction(host, label, init, options);
  }

  /** Fills caches and reserves numbers, which all copies of a snapshot then have. */
  async #warmUp({ numbers, ids, limits }: ReturnType<typeof openGlobals>): Promise<void> {
    if (this.#features.includes('sequence')) {
      // Quick calls make it reserve a block.
      for (let calls = 0; calls < 4; calls += 1) await numbers.next();
    }
    if (this.#features.includes('ids')) await ids.ready();
    const readers = ['config', 'valueFor', 'flag', 'watch'];
    if (readers.some((name) => this.#features.includes(name))) await limits.ready();
  }

  async #invoke(fn: VirtualFunction<Task>, client: SimulatedClient): Promise<void> {
    const { random } = client;
    const feature = random.pick(this.#features);
    let last: { readonly call: Call; readonly hangs: boolean } | undefined;
    const task: Task = async (call) => {
      const hangs = random.chance(0.03);
      last = { call, hangs };
      call.world.note(`${call.name} uses ${feature}`);
      if (random.chance(0.06)) call.clock.startTimer(random.between(0, 300), call.kill);
      const use = FEATURES[feature]?.(call).then(() => this.#count(feature));
      // Some handlers return while their work is still in progress.
      await Promise.race([
        use,
        ...(random.chance(0.1) ? [call.sleep(random.between(0, 200))] : []),
      ]);
      if (hangs) await call.sleep(60_000);
    };
    let hasTimedOut = false;
    try {
      await (random.chance(0.05) ? fn.send(task) : fn.invoke(task));
    } catch (error) {
      hasTimedOut = error instanceof InvocationError && error.reason === 'timed-out';
      this.#expect(error);
    }
    if (last === undefined || last.hangs || !last.call.isUndisturbed()) return;
    this.#record.expect('deadline', !hasTimedOut, `${last.call.name} timed out in ${feature}`);
  }

  /** Without faults, invocations keep their locks for longer than a lease, and leave nothing. */
  async #checkInCalm(client: SimulatedClient, world: World, deployment: Deployment): Promise<void> {
    const label = `last-${client.name}`;
    const fn = this.#deploy(client, world, label, { ...deployment, timeoutMs: 60_000 });
    const task: Task = async ({ holdfast, name, sleep }) => {
      const hold = await holdfast.lock(name).acquire();
      await sleep(20_000);
      this.#record.expect('isolation', hold.ended === undefined, `${name}: ${hold.ended}`);
      // With another lease, it joins the queue in the table.
      await Promise.race([holdfast.lock(name).acquire({ leaseMs: 9_000 }), sleep(500)]);
    };
    await Promise.all([fn.invoke(task), sleep(client.clock, 5_000).then(() => fn.invoke(task))]);
    const entries = [...this.#rows.values()].flat().filter((name) => name.includes(label));
    if (deployment.isWrapped) this.#record.expect('cleanup', entries.length === 0, `${entries}`);
  }

  #expect(error: unknown): void {
    if (error instanceof InvocationError) this.#count(error.reason);
    else if (REFUSALS.some((code) => isHoldfastError(error, code))) this.#count('refused');
    else this.#endings.expect(error);
  }

  #count(name: string): number {
    const count = (this.#traffic[name] ?? 0) + 1;
    this.#traffic[name] = count;
    return count;
  }
}

/** Counts the faults that pause a machine or move its clocks. */
export function disturbances({ nemesis: { counts } }: World): number {
  return counts.pause + counts.suspend + counts['pause-before-send'] + counts['wall-step'];
}
