import type { Hold } from '../../../../../lib/index.ts';
import { checkExclusion } from '../../../checkers/exclusion.ts';
import { eventCounter } from '../../../checkers/recorder.ts';
import { failed, passed, type Verdict } from '../../../checkers/verdict.ts';
import type { CheckResult } from '../../workload.ts';
import { GuardedCounter } from '../guarded-counter.ts';
import { type Claim, HeldClaims } from '../held-claims.ts';
import type { Thread } from '../session.ts';

/** Clocks that drift count in fractions of a millisecond. */
const ROUNDING_MS = 1;

/** One start of a callback. */
export interface Run extends Claim {
  reportProgress(): void;
}

/** Records the callbacks that have run under one exclusive resource, and judges their limits. */
export class StuckRecord {
  readonly counter = new GuardedCounter('stuck', eventCounter(), { isFenced: true });
  readonly traffic = { grants: 0, stuck: 0 };
  readonly #claims = new HeldClaims();
  #limits: Verdict | undefined;

  /** @param limitMs `undefined` in a release without limits */
  begin({ name, client, world }: Thread, hold: Hold, limitMs: number | undefined): Run {
    const { clock } = client;
    const claim = this.#claims.begin(
      world.clock,
      client,
      { holder: name, token: hold.token },
      hold,
    );
    this.traffic.grants += 1;
    if (limitMs === undefined) return { ...claim, reportProgress: claim.observe };
    let progressMs = clock.monotonicMs();
    const noteIfKept = () => {
      if (hold.remainingMs() === 0) return;
      this.#limits ??= failed('kept', `${name} keeps token ${hold.token} beyond its limit`);
    };
    // After a pause, all timers are due at once. The second timer comes after the library's own.
    const watch = () =>
      clock.startTimer(limitMs, () => {
        timer = clock.startTimer(10 * ROUNDING_MS, noteIfKept);
      });
    let timer = watch();
    hold.signal.addEventListener('abort', () => {
      if (!hold.ended?.isStuck) return;
      this.traffic.stuck += 1;
      const quietMs = clock.monotonicMs() - progressMs;
      if (quietMs >= limitMs - ROUNDING_MS) return;
      this.#limits ??= failed('early', `${name} was stuck after ${quietMs} of ${limitMs} ms`);
    });
    return {
      observe: claim.observe,
      reportProgress() {
        claim.observe();
        hold.reportProgress();
        progressMs = clock.monotonicMs();
        timer.cancel();
        timer = watch();
      },
      end() {
        timer.cancel();
        claim.end();
      },
    };
  }

  check(): readonly CheckResult[] {
    return [
      { name: 'limits', verdict: this.#limits ?? passed(this.traffic.grants) },
      { name: 'exclusion', verdict: checkExclusion(this.#claims.intervals) },
      { name: 'fenced counter', verdict: this.counter.check(), isLinearizability: true },
    ];
  }
}
