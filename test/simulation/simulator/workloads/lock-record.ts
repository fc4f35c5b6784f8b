import type { ReleaseResult } from '../../../../lib/core/hold/grant/removal.ts';
import { rowOf } from '../../../../lib/core/hold/row/rows.ts';
import { checkExclusion } from '../../checkers/exclusion.ts';
import {
  fencedMutexModel,
  type MutexInput,
  type MutexOutput,
} from '../../checkers/fenced-mutex.ts';
import { checkFencing, type Grant } from '../../checkers/fencing.ts';
import { completed, type History } from '../../checkers/history.ts';
import { checkLinearizable } from '../../checkers/linearizable.ts';
import { eventCounter, HistoryRecorder, type PendingOperation } from '../../checkers/recorder.ts';
import { narrowByTokens } from '../../checkers/token-order.ts';
import type { RowChange } from '../table.ts';
import type { CheckResult } from '../workload.ts';
import { GuardedCounter } from './guarded-counter.ts';
import { HeldClaims } from './held-claims.ts';
import { NAMESPACE } from './session.ts';

/** A call to acquire the lock. */
export interface AcquireCall {
  granted(token: number): GrantedHold;
}

/** A hold after its grant. */
export interface GrantedHold {
  /** Call this when the holder or a closing session starts a release. Later calls don't count. */
  beginRelease(): void;
  /** Call this with the result of the release, if there is one. */
  released(result: ReleaseResult): void;
}

/** Records all responses to clients about a lock, and all grants in the table. */
export class LockRecord {
  readonly name: string;
  readonly counter: GuardedCounter;
  readonly claims = new HeldClaims();
  readonly grants: Grant[] = [];
  readonly #now = eventCounter();
  readonly #releases = new HistoryRecorder<MutexInput, MutexOutput>(this.#now);
  readonly #pk: string;
  /** Time at which each token first appeared in the table. */
  readonly #shownAt = new Map<number, number>();

  constructor(name: string, options: { readonly isFenced: boolean }) {
    this.name = name;
    this.#pk = `${NAMESPACE}#lock#${name}`;
    this.counter = new GuardedCounter(name, this.#now, options);
  }

  onChange(change: RowChange): void {
    this.counter.onChange(change);
    if (change.pk !== this.#pk || change.attributes === undefined) return;
    for (const { token } of rowOf(change.attributes).holders) {
      if (!this.#shownAt.has(token)) this.#shownAt.set(token, this.#now());
    }
  }

  callAcquire(holder: string): AcquireCall {
    const calledAt = this.#now();
    return {
      granted: (token) => {
        this.grants.push({ holder, token, calledAt, returnedAt: this.#now() });
        return this.#hold(holder, token);
      },
    };
  }

  check(): readonly CheckResult[] {
    const { name, grants, counter, claims } = this;
    const { writes, applied } = counter;
    const history = this.#history();
    return [
      {
        name: `fencing of ${name}`,
        verdict: checkFencing({ grants, writes, applied, refusesAfter: 'write' }),
      },
      { name: `exclusion of ${name}`, verdict: checkExclusion(claims.intervals) },
      {
        name: `linearizability of ${name}`,
        verdict: checkLinearizable(narrowByTokens(history), fencedMutexModel),
        isLinearizability: true,
      },
      {
        name: `linearizability of the counter of ${name}`,
        verdict: counter.check(),
        isLinearizability: true,
      },
    ];
  }

  /**
   * The history of the lock. Pending calls are only included if the table shows a grant. Leaving
   * them all open would make the search too slow, and it would find less.
   */
  #history(): History<MutexInput, MutexOutput> {
    const acquire: MutexInput = { kind: 'acquire' };
    const granted = (token: number): MutexOutput => ({ kind: 'granted', token });
    const noResponse = new Map(this.#shownAt);
    for (const { token } of this.grants) noResponse.delete(token);
    return [
      ...this.grants.map(({ holder, calledAt, returnedAt, token }) => {
        // A process's threads share a queue entry, so a thread may get a hold that the table
        // granted before the thread asked for it.
        const from = Math.min(calledAt, this.#shownAt.get(token) ?? calledAt);
        return completed(holder, from, returnedAt, acquire, granted(token));
      }),
      ...Array.from(noResponse, ([token, at]) =>
        completed('nobody', at, at, acquire, granted(token)),
      ),
      // Leave out pending releases. An expired lease explains the same, and each would double
      // the number of orders to search.
      ...this.#releases.history().filter(({ kind }) => kind === 'completed'),
    ];
  }

  #hold(holder: string, token: number): GrantedHold {
    let release: PendingOperation<MutexOutput> | undefined;
    return {
      beginRelease: () => {
        release ??= this.#releases.call(holder, { kind: 'release', token });
      },
      released: ({ outcome }) => {
        if (outcome === 'lost') release?.returned({ kind: 'lost' });
        else if (outcome !== 'unknown') release?.returned({ kind: 'done' });
      },
    };
  }
}
