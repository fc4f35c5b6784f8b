import type { Tenure, Tenures } from './tenures.ts';
import type { Verdict } from './verdict.ts';

/** After a callback has returned, its holds stay this long for a `using` that it has left behind. */
const GRACE_MS = 1_000;

/** The part of a step's scope that a call needs. */
interface Caller {
  readonly world: {
    tenures: Tenures;
    verdict: Verdict;
    after(ms: number, event: () => void): void;
  };
  readonly callbacks: readonly symbol[];
  readonly calls: readonly NestedCall[];
}

/** A call of `using`, `once` or `transact`. It relies on the holds of the callbacks around it. */
export class NestedCall<Scope extends Caller = Caller> {
  /** The scope of its function. */
  readonly scope: Scope;
  readonly #isUsing: boolean;
  readonly #kept: Set<Tenure>;

  constructor(outer: Scope, { isUsing = false } = {}) {
    this.scope = { ...outer, calls: [...outer.calls, this] };
    this.#isUsing = isUsing;
    this.#kept = new Set(outer.world.tenures.findUnder(outer.callbacks));
    for (const tenure of this.#kept) tenure.nestedCalls.add(this);
  }

  /** Code that asks for a resource doesn't rely on an outer hold of it. */
  static noteRequest({ calls }: Caller, rows: readonly string[]): void {
    for (const call of calls) {
      if ([...call.#kept].some(({ claim }) => rows.includes(claim.row))) call.end();
    }
  }

  noteReturn(tenure: Tenure): void {
    if (this.#isUsing) this.scope.world.after(GRACE_MS - 1, () => this.#letGo(tenure));
  }

  /** Call it when the call or its function has ended, whichever comes first. */
  readonly end = (): void => {
    for (const tenure of this.#kept) this.#letGo(tenure);
  };

  #letGo(tenure: Tenure): void {
    if (!this.#kept.delete(tenure)) return;
    const { tenures, verdict } = this.scope.world;
    if (tenure.callbacks.size === 0) {
      verdict.count('nested call outlives its callback');
      if (tenure.nestedCalls.size === 1) tenures.end(tenure);
    }
    tenure.nestedCalls.delete(this);
  }
}
