/**
 * Before Node 24, each new promise is given the store of every `AsyncLocalStorage` that has ever run.
 * Each copy of the library has storages of its own, so a worker would get slower with each planted bug.
 */
import * as asyncHooks from 'node:async_hooks';

const running = new Set<asyncHooks.AsyncLocalStorage<unknown>>();

class StorageForOneTest<Store> extends asyncHooks.AsyncLocalStorage<Store> {
  override run<Result, Rest extends unknown[]>(
    store: Store,
    callback: (...rest: Rest) => Result,
    ...rest: Rest
  ): Result {
    running.add(this);
    return super.run(store, callback, ...rest);
  }
}

/** Replaces `node:async_hooks` in a copy of the library whose work ends with its test. */
export const HOOKS_FOR_ONE_TEST = { ...asyncHooks, AsyncLocalStorage: StorageForOneTest };

/** Turns off the storages of those copies. A storage turns itself on again when it is next used. */
export function disableStorages(): void {
  for (const storage of running) storage.disable();
  running.clear();
}
