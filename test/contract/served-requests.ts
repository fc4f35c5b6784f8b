/** A process that serves requests, each with a store in an `AsyncLocalStorage` and a name of its own. */
import { AsyncLocalStorage, AsyncResource, createHook } from 'node:async_hooks';
import type { InvocationContext } from '../../lib/core/lambda/context.ts';
import type { Invocations } from '../../lib/core/lambda/invocations.ts';
import { type Clock, sleep } from '../../lib/core/util/clock.ts';
import type { Holdfast } from '../../lib/index.ts';
import { intercept, VirtualTable } from '../../lib/testing/index.ts';
import type { Library } from '../mutation/load.ts';
import type { Context, Subject } from './subject.ts';
import { TABLES } from './subjects.ts';

/** The ways in which a program can tell Holdfast of a request. */
export const STYLES = [
  'service',
  'handler',
  'beginInvocation',
  'overlapping handler',
  'overlapping beginInvocation',
] as const;
export type Style = (typeof STYLES)[number];

/** The call gets what it wants, times out behind another process, or may not use the table. */
export type Situation = 'free' | 'busy' | 'denied';

const INVOCATION_MS = 900_000;
const BUSY_TIMEOUT_MS = 300;
/** Lets the responses of background requests arrive. Far shorter than any lease or idle time. */
const SETTLE_MS = 200;
const DENIED = { reason: 'access-denied', retryable: false, message: 'denied' } as const;

/** Stands for the storage of a logger or a tracer. */
const STORAGE = new AsyncLocalStorage<object>();

/** Makes each promise refer to its store as a tracer with async hooks does. */
const PROMISES = createHook({
  init(_id, type, _trigger, resource) {
    if (type === 'PROMISE') Object.assign(resource, { store: STORAGE.getStore() });
  },
});

export class Server {
  /** The store of each request that has ended. */
  readonly stores: WeakRef<object>[] = [];
  /** Each lock, document, and the like. A program may keep one for each tenant. */
  readonly objects: unknown[] = [];
  readonly #table = new VirtualTable({ tables: TABLES });
  readonly #lib: Library;
  readonly #style: Style;
  readonly #holdfast: Holdfast;
  readonly #other: Holdfast;
  #isDenied = false;

  constructor(lib: Library, style: Style) {
    this.#lib = lib;
    this.#style = style;
    this.#holdfast = this.#start(style === 'service' ? 'service' : 'lambda', () => this.#isDenied);
    this.#other = this.#start('service', () => false);
    const invocations = lib.runtimeOf(this.#holdfast).client.scopes as Invocations;
    invocations.setPlatform({ overlaps: style.startsWith('overlapping'), snapshots: false });
  }

  /** Serves one request, which makes the call on a name that no earlier request has used. */
  async serve({ open, supply, occupy }: Subject, situation: Situation): Promise<void> {
    const { clock } = this.#table;
    const context = this.#contextFor(`-${this.stores.length}`);
    const elsewhere = new AsyncResource('another process');
    const work = async () => {
      this.#noteInvocation(store);
      const start = await open(context);
      const prepare = situation === 'busy' ? occupy : supply;
      const prepared = elsewhere.runInAsyncScope(() => prepare?.(context.other));
      if (situation === 'busy') await prepared;
      this.#isDenied = situation === 'denied';
      const call = start(situation === 'busy' ? { timeoutMs: BUSY_TIMEOUT_MS } : {}, 0);
      await giveBack(await (situation === 'free' ? call : call.catch(() => undefined)));
    };
    const deadlineMs = clock.monotonicMs() + INVOCATION_MS;
    // The store is also the event and the context of the invocation.
    const store = { getRemainingTimeInMillis: () => deadlineMs - clock.monotonicMs() };
    // A resource of its own, or `beginInvocation` would also enter the context of the test.
    const handle = () =>
      new AsyncResource('request').runInAsyncScope(() => this.#handle(work, store));
    PROMISES.enable();
    await clock.run(STORAGE.run(store, handle)).finally(() => PROMISES.disable());
    this.#isDenied = false;
    await this.idle(SETTLE_MS);
    this.stores.push(new WeakRef(store));
  }

  idle(durationMs: number): Promise<void> {
    return this.#table.clock.advance(durationMs);
  }

  /** Makes the invocation refer to the store, so that the store also shows a kept invocation. */
  #noteInvocation(store: object): void {
    const { invocation } = this.#lib.runtimeOf(this.#holdfast).client.scopes;
    if (invocation !== undefined) Object.assign(invocation, { store });
  }

  async #handle(work: () => Promise<void>, store: InvocationContext): Promise<void> {
    if (this.#style.endsWith('handler')) return this.#holdfast.handler(work)(store, store);
    if (this.#style.endsWith('beginInvocation')) this.#holdfast.beginInvocation(store);
    return work();
  }

  #start(mode: 'service' | 'lambda', isDenied: () => boolean): Holdfast {
    const { clock, network, random } = this.#table.connect();
    const engine = intercept(network, async (_, next) =>
      isDenied() ? { kind: 'failed', failure: DENIED } : next(),
    );
    return new this.#lib.Holdfast({ mode, engine, random, clock: withContexts(clock) });
  }

  #contextFor(suffix: string): Context {
    const shared = {
      lib: this.#renaming(this.#lib, suffix, 1),
      callers: 1,
      work: () => {},
      sleep: (durationMs: number) => sleep(this.#table.clock, durationMs),
    };
    const other: Context = {
      ...shared,
      holdfast: this.#renaming(this.#other, suffix, 0),
      get other() {
        return other;
      },
    };
    return { ...shared, holdfast: this.#renaming(this.#holdfast, suffix, 0), other };
  }

  /** Appends `suffix` to the name, or the names, that each function of `target` gets at `position`. */
  #renaming<Target extends object>(target: Target, suffix: string, position: number): Target {
    const rename = (name: unknown): unknown => {
      if (Array.isArray(name)) return name.map(rename);
      return typeof name === 'string' ? name + suffix : name;
    };
    const get = (_: Target, key: string | symbol) => {
      const member: unknown = Reflect.get(target, key);
      if (typeof member !== 'function') return member;
      return (...given: unknown[]) => {
        const renamed = given.map((each, at) => (at === position ? rename(each) : each));
        const made = member.apply(target, renamed);
        // No program keeps what has ended, such as a call or a stopped schedule.
        if (!(made instanceof Promise) && key !== 'schedule') this.objects.push(made);
        return made;
      };
    };
    return new Proxy(Object.create(null), { get });
  }
}

/** Makes timers keep their asynchronous context until they end, as those of the system clock do. */
function withContexts(clock: Clock): Clock {
  return {
    monotonicMs: () => clock.monotonicMs(),
    wallMs: () => clock.wallMs(),
    startTimer(delayMs, callback, options) {
      const resource = new AsyncResource('Timeout');
      return clock.startTimer(delayMs, () => resource.runInAsyncScope(callback), options);
    },
  };
}

/** Ends what a call has returned, such as a hold or a membership. */
async function giveBack(result: unknown): Promise<void> {
  const { acquired, hold } = (result ?? {}) as { acquired?: boolean; hold?: unknown };
  const taken = (acquired ? hold : result) as Partial<AsyncDisposable> | undefined;
  await taken?.[Symbol.asyncDispose]?.();
}
