import { ageOf } from '../../core/util/clock.ts';
import { HoldfastError } from '../../core/util/errors.ts';
import type { DocumentCache } from './document-cache.ts';

const NEVER_READ = 'nothing has read the document; await ready() or get() before you use `current`';
const NOT_READ_NOW =
  'this invocation has not read the document, so `current` may be outdated; ' +
  'await get() in each invocation, or call stop() to keep the value';

/** Sees to it that `current` doesn't miss a change for good, although it can't wait for a read. */
export class Upkeep {
  /** True after `stop()`: the program wants to keep its value. */
  isStopped = false;
  readonly #cache: DocumentCache<unknown>;
  #isReading = false;

  constructor(cache: DocumentCache<unknown>) {
    this.#cache = cache;
  }

  /**
   * Call this for each use of `current`. A service refreshes an old value for later uses. A function
   * can't, because it is frozen before the response arrives.
   *
   * @throws `config-missing` if the program has not read the document
   */
  ensure(): void {
    const { chain, attempts, pollMs, isPolled } = this.#cache;
    if (isPolled) return;
    if (chain.runtime.renews) {
      if (attempts.sinceMs === Infinity) throw this.#refusal(NEVER_READ);
      if (this.#isReadDue) this.#startRead();
    } else if (!this.isStopped && attempts.isSkippedByInvocation(pollMs)) {
      throw this.#refusal(NOT_READ_NOW);
    }
  }

  get #isReadDue(): boolean {
    const { chain, attempts, pollMs, failed, ageMs = attempts.sinceMs } = this.#cache;
    const { scope, client } = chain.runtime;
    if (this.isStopped || this.#isReading || scope.stopping.aborted) return false;
    return Math.min(ageMs, ageOf(client.clock, failed?.at)) > pollMs;
  }

  #startRead(): void {
    const cache = this.#cache;
    const refresh = () => cache.refresh({ maxAgeMs: cache.pollMs, retries: false });
    // The cache keeps a failure for `status`, and warns of one that lasts.
    const done = () => (this.#isReading = false);
    this.#isReading = true;
    cache.attempts.note();
    cache.chain.runtime.detached(refresh).then(done, done);
  }

  #refusal(reason: string): HoldfastError {
    return new HoldfastError('config-missing', `${this.#cache.chain.title}: ${reason}`);
  }
}
