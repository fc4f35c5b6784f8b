import { LatestWork } from './latest-work.ts';

/** Does one piece of work after the other. */
export class SerialExecutor {
  readonly #last = new LatestWork();

  /** Starts `work` once all earlier work has ended, with or without success. */
  run<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#last.promise.then(work);
    this.#last.set(result.catch(() => undefined));
    return result;
  }
}
