import { yieldToEventLoop } from '../util/event-loop.ts';
import type { DurableContextLike } from './steps.ts';

type Work = (...args: unknown[]) => unknown;

/** Methods of a context that run a function as a step. */
const STEPS: readonly PropertyKey[] = ['step', 'waitForCondition', 'waitForCallback'];
/** Methods that give a function a child context, as its first argument. */
const PARENTS: readonly PropertyKey[] = ['runInChildContext', 'map', 'parallel'];

/**
 * The steps that run in a context and below it. The SDK ends a context without waiting for them, as
 * when one branch of a `Promise.all` or a `map` throws, but they still rely on the lock.
 */
export class RunningSteps {
  readonly #running = new Set<Promise<unknown>>();
  /** Calls of other functions. Only an execution that goes on hears of their end. */
  readonly #invoked = new Set<Promise<unknown>>();
  readonly #beforeStep: (() => void) | undefined;
  #isOver = false;

  /** @param beforeStep may throw, to fail an attempt of a step before it begins */
  constructor(beforeStep?: () => void) {
    this.#beforeStep = beforeStep;
  }

  /** Returns a context that behaves like the given one, and whose steps are counted. */
  watch<Context extends DurableContextLike>(context: Context): Context {
    const get = (_: Context, name: PropertyKey) => {
      const member = Reflect.get(context, name);
      if (typeof member !== 'function') return member;
      if (![...STEPS, ...PARENTS, 'invoke'].includes(name)) return member.bind(context);
      return (...args: unknown[]) => {
        // The SDK would run a step that it can't record, and then never suspend again.
        if (this.#isOver) return new Promise(() => undefined);
        if (name === 'invoke') return this.#invoke(() => Reflect.apply(member, context, args));
        const watched = args.map((argument) => this.#watchArgument(name, argument));
        return Reflect.apply(member, context, watched);
      };
    };
    return new Proxy(context, { get });
  }

  /** True while a function that was started by `invoke` may be running. */
  get isInvoking(): boolean {
    return this.#invoked.size > 0;
  }

  /** Waits until no step runs, and lets none begin after that. */
  async finish({ awaitsInvoked }: { readonly awaitsInvoked: boolean }): Promise<void> {
    const pending = () => [...this.#running, ...(awaitsInvoked ? this.#invoked : [])];
    // A step that was only just called has not begun yet.
    await yieldToEventLoop();
    while (pending().length > 0) {
      await Promise.allSettled(pending());
      await yieldToEventLoop();
    }
    this.#isOver = true;
  }

  #watchArgument(method: PropertyKey, argument: unknown): unknown {
    if (method === 'parallel' && Array.isArray(argument)) {
      return argument.map((branch) =>
        typeof branch?.func === 'function'
          ? { ...branch, func: this.#watchArgument(method, branch.func) }
          : this.#watchArgument(method, branch),
      );
    }
    if (typeof argument !== 'function') return argument;
    const work = argument as Work;
    if (STEPS.includes(method)) return (...args: unknown[]) => this.#run(() => work(...args));
    return (child: DurableContextLike, ...rest: unknown[]) => work(this.watch(child), ...rest);
  }

  #invoke(start: () => PromiseLike<unknown>): PromiseLike<unknown> {
    try {
      this.#beforeStep?.();
    } catch (error) {
      return Promise.reject(error);
    }
    const invoked = start();
    const ended: Promise<unknown> = Promise.allSettled([invoked]).then(() =>
      this.#invoked.delete(ended),
    );
    this.#invoked.add(ended);
    return invoked;
  }

  async #run(step: () => unknown): Promise<unknown> {
    if (this.#isOver) throw new Error('the usingDurably block of this step is over');
    this.#beforeStep?.();
    const running = Promise.resolve(step());
    this.#running.add(running);
    try {
      return await running;
    } finally {
      this.#running.delete(running);
    }
  }
}
