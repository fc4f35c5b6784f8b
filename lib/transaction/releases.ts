import type { TransactionalRelease } from '../table/joining.ts';
import { type DerivedAbort, deriveAbort, onAbort } from '../util/abort.ts';

/** The holds that any attempt of one transaction wanted to release. */
export class Releases {
  readonly #all = new Set<TransactionalRelease>();
  #isStopping = false;

  add(releases: readonly TransactionalRelease[]): void {
    for (const release of releases) this.#all.add(release);
  }

  /** Follows the caller's signal, except when {@link stop} aborts it because it is a hold's. */
  follow(signal: AbortSignal | undefined): DerivedAbort {
    const derived = deriveAbort();
    const dispose = onAbort([signal], (reason) => {
      if (!this.#isStopping) derived.abort(reason);
    });
    return { ...derived, dispose };
  }

  /** Ends the holds in this process, before a commit can hand them to others. */
  stop(): void {
    this.#isStopping = true;
    for (const release of this.#all) release.stop();
    this.#isStopping = false;
  }

  /** Releases the holds that the commit has not. */
  async settle(committed: readonly TransactionalRelease[] = []): Promise<void> {
    await Promise.all([...this.#all].map((each) => each.settle(committed.includes(each))));
  }
}
