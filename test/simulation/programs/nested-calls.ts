import { PERMITS } from './program.ts';
import type { Claim } from './resources.ts';
import type { Tenure, Tenures } from './tenures.ts';
import type { Verdict } from './verdict.ts';

/** After a callback has returned, its holds stay this long for a call that it has left behind. */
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

/** A call of `using`, `lead`, `once` or `transact`. It relies on the holds of the callbacks around it. */
export class NestedCall<Scope extends Caller = Caller> {
  /** The scope of its function. */
  readonly scope: Scope;
  /** True for a transaction, and for a `once` whose function has begun: they get more than a grace. */
  needsPatience = false;
  readonly #kept: Set<Tenure>;

  constructor(outer: Scope) {
    this.scope = { ...outer, calls: [...outer.calls, this] };
    this.#kept = new Set(outer.world.tenures.findUnder(outer.callbacks));
    for (const tenure of this.#kept) tenure.nestedCalls.add(this);
  }

  /** A call with a hold of its own doesn't rely on an outer one of the same resource. */
  noteOwn(resources: readonly unknown[]): void {
    for (const tenure of this.#kept)
      if (resources.includes(tenure.claim.resource)) this.#letGo(tenure);
  }

  /** Code that would be refused doesn't rely on the holds of callbacks that have ended. */
  static noteRequest({ calls }: Caller, claims: readonly Claim[]): void {
    const kept = new Set(calls.flatMap((call) => [...call.#kept]));
    for (const { row, units, limit } of claims) {
      const own = [...kept].filter(({ claim }) => claim.row === row);
      // Only readers always fit: further permits may be around it that these calls don't keep.
      const mayFit = own.every(({ claim }) => claim.units + units <= limit) && limit > PERMITS;
      if (mayFit || own.every(({ callbacks }) => callbacks.size > 0)) continue;
      for (const call of calls) if (own.some((tenure) => call.#kept.has(tenure))) call.end();
    }
  }

  noteReturn(tenure: Tenure): void {
    if (!this.needsPatience) this.scope.world.after(GRACE_MS - 1, () => this.#letGo(tenure));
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
