import { HoldfastError } from '../../core/util/errors.ts';
import type { DocumentCache } from './document-cache.ts';

const NEVER_READ = 'nothing has read the document; await ready() or get() before you use `current`';
const NOT_READ_NOW =
  'this invocation has not read the document, so `current` may be outdated; ' +
  'await get() in each invocation, or call stop() to keep the value';
const NOT_REFRESHED =
  'nothing has refreshed `current` for over a minute, so it may be outdated; ' +
  'await ready() once at the start, or call stop() to keep the value';

/** Sees to it that `current` doesn't miss a change, although it can't wait for a read. */
export class Upkeep {
  readonly #cache: DocumentCache<unknown>;
  /** True after `stop()`: the program wants to keep its value. */
  #isStopped = false;
  /** Ends the polls that a use of `current` has started. */
  #stopPolling: (() => void) | undefined;

  constructor(cache: DocumentCache<unknown>) {
    this.#cache = cache;
  }

  /** Notes that the program wants new values, and has asked for a read whose result it can see. */
  resume(): void {
    this.#isStopped = false;
    this.#cache.attempts.acceptAge();
  }

  stop(): void {
    this.resume();
    this.#isStopped = true;
    this.#stopPolling?.();
    this.#stopPolling = undefined;
  }

  /**
   * Call this for each use of `current`. A service polls from the first use on. A function can't,
   * because it is frozen between its invocations.
   *
   * @throws `config-missing` if the program has not read the document, or not for too long
   */
  ensure(): void {
    const { chain, attempts, pollMs, isPolled, asOf } = this.#cache;
    if (chain.runtime.renews) {
      if (!isPolled) this.#startPolling();
      if (attempts.isOutdated(asOf)) throw this.#refusal(NOT_REFRESHED);
    } else if (!this.#isStopped && attempts.isSkippedByInvocation(pollMs)) {
      throw this.#refusal(NOT_READ_NOW);
    }
  }

  #startPolling(): void {
    const cache = this.#cache;
    const { chain, attempts, pollMs, asOf, ageMs = Infinity } = cache;
    if (attempts.sinceMs === Infinity) throw this.#refusal(NEVER_READ);
    if (this.#isStopped || chain.runtime.scope.stopping.aborted) return;
    attempts.noteFirstUse(asOf, pollMs);
    const [release, stop] = [cache.use(), pollWhileReachable(new WeakRef(cache))];
    this.#stopPolling = () => {
      stop();
      release();
    };
    // Another reader has just read the head, so the first poll is a whole interval away.
    if (ageMs > pollMs && chain.poller.isRecent(pollMs)) void cache.applyPoll();
  }

  #refusal(reason: string): HoldfastError {
    return new HoldfastError('config-missing', `${this.#cache.chain.title}: ${reason}`);
  }
}

/** Programs may call `config()` for each request, and never stop polls that they haven't asked for. */
function pollWhileReachable(reference: WeakRef<DocumentCache<unknown>>): () => void {
  const { chain, intervalMs } = reference.deref() as DocumentCache<unknown>;
  const stop = chain.poller.follow({ pollMs: intervalMs }, (result) => {
    const cache = reference.deref();
    if (cache === undefined) stop();
    else cache.takePoll(result);
  });
  return stop;
}
