import { isHoldfastError } from '../../core/util/errors.ts';
import type { Warning } from '../../core/util/warn.ts';

const UNGUARDED: Warning = {
  code: 'HOLDFAST_UNGUARDED_COMMIT',
  message:
    'a transaction has committed earlier writes unguarded, because its function caught ' +
    'hold-ended. Catch that error outside transact(), or call tx.guard() before the first write ' +
    'and skip the writes that need the hold',
};

/** The rows of one run, by name. */
interface Writes {
  /** Includes rows whose steps are still running. */
  readonly begun: () => readonly string[];
  readonly has: (name: string) => boolean;
}

/**
 * Notices a function that writes, then finds a hold ended, and commits anyway. A function that
 * checks a hold before its first write gets no warning: it can skip what each hold protects.
 */
export class CaughtGuards {
  readonly #writes: Writes;
  #beforeFirstGuard: readonly string[] | undefined;
  #hasEnded = false;

  constructor(writes: Writes) {
    this.#writes = writes;
  }

  /** Runs a step that depends on a hold or a claim. */
  watch<Result>(step: () => Result): Result {
    this.#beforeFirstGuard ??= this.#writes.begun();
    try {
      return step();
    } catch (error) {
      this.#hasEnded ||= isHoldfastError(error, 'hold-ended');
      throw error;
    }
  }

  get warnings(): readonly Warning[] {
    return this.#hasEnded && this.#beforeFirstGuard?.some(this.#writes.has) ? [UNGUARDED] : [];
  }
}
