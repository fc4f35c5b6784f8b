/**
 * The promise of the latest work, which is forgotten once it has settled. A tracer with async hooks
 * attaches its request to each promise, so a kept promise would keep a finished request in memory.
 */
export class LatestWork {
  #pending: Promise<unknown> | undefined;

  /** Settles with the latest work, or is resolved if that has ended. */
  get promise(): Promise<unknown> {
    return this.#pending ?? Promise.resolve();
  }

  set(work: Promise<unknown>): void {
    const forget = () => {
      if (this.#pending === work) this.#pending = undefined;
    };
    this.#pending = work;
    work.then(forget, forget);
  }
}
