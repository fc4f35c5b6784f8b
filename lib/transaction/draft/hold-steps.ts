import type { TransactionalRelease } from '../../core/runtime/joining.ts';
import type { Statement } from '../../core/table/engine.ts';
import { withConditionOf } from './conditions.ts';

/** The guards and releases of one row, such as those of two permits of a semaphore. */
export class HoldSteps {
  /** By their text, so that a repeated guard adds nothing. */
  readonly #guards: Map<string, Statement>;
  #release: { readonly ending: TransactionalRelease; readonly statement: Statement } | undefined;

  /** Continues the steps of `earlier`, which stays as it is. */
  constructor(earlier?: HoldSteps) {
    this.#guards = new Map(earlier ? earlier.#guards : []);
    if (earlier) this.#release = earlier.#release;
  }

  guard(check: Statement): void {
    this.#guards.set(JSON.stringify([check.condition, check.names, check.values]), check);
  }

  /**
   * One statement can release only one hold. It guards the others, which are released right after
   * the commit.
   *
   * @returns true if the commit itself releases the hold
   */
  release(ending: TransactionalRelease, statement: Statement): boolean {
    // The holds of `once` and of schedules are only guarded.
    if (statement.kind !== 'check') this.#release ??= { ending, statement };
    if (this.#release?.ending === ending) return true;
    this.guard(ending.guard());
    return false;
  }

  /** The one statement for all steps so far. There must be at least one. */
  get statement(): Statement {
    const release = this.#release === undefined ? [] : [this.#release.statement];
    return [...release, ...this.#guards.values()].reduce(withConditionOf);
  }
}
