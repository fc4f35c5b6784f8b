import { checkExclusion } from '../../../checkers/exclusion.ts';
import { checkPermits } from '../../../checkers/permits.ts';
import { type AllowedCall, checkRate } from '../../../checkers/rate.ts';
import { checkSequence, type Take } from '../../../checkers/sequence.ts';
import { failed, passed, type Verdict } from '../../../checkers/verdict.ts';
import type { CheckResult } from '../../workload.ts';
import { HeldClaims } from '../held-claims.ts';

export const PERMITS = 2;
export const RATE = { limit: 1, perMs: 4_000, burst: 1 };
/** The documented limit of a caller's error: 2 s plus the request timeout. */
const CLOCK_ERROR_MS = 3_000;

/** Promises that are checked on the spot, by the invocation that could see them broken. */
type Expectation = 'deadline' | 'cleanup' | 'isolation' | 'freshness' | 'agreement' | 'meeting';

/** Everything that the functions of one run have seen. */
export class LambdaRecord {
  /** True time by which each version of the configuration was published. */
  readonly published = new Map<number, number>();
  /** True time by which each member had left. */
  readonly left = new Map<string, number>();
  /** Number of parties that have come to each barrier and latch. */
  readonly arrivals = new Map<string, number>();
  /** Calls that the rate limit has allowed. */
  readonly allowed: AllowedCall[] = [];
  /** Newest term in which a leader has started to work. */
  term = 0;
  readonly #claims = new Map<string, HeldClaims>();
  readonly #takes = new Map<string, Take[]>();
  readonly #agreed = new Map<string, unknown>();
  readonly #verdicts = new Map<Expectation, Verdict>();

  /** Returns the claims to a resource. Only `semaphore` admits several holders. */
  claimsOf(resource: string): HeldClaims {
    const claims = this.#claims.get(resource) ?? new HeldClaims();
    this.#claims.set(resource, claims);
    return claims;
  }

  /** Notes a number that must be unique within its series. */
  took(series: string, take: Take): void {
    const takes = this.#takes.get(series) ?? [];
    this.#takes.set(series, takes);
    takes.push(take);
  }

  /** Notes a value that must be the same for every caller. */
  agree(key: string, value: unknown): void {
    const first = this.#agreed.get(key) ?? value;
    this.#agreed.set(key, first);
    this.expect('agreement', first === value, `${key} was ${first}, and then ${value}`);
  }

  expect(name: Expectation, isMet: boolean, otherwise: string): void {
    const before = this.#verdicts.get(name) ?? passed(0);
    if (!before.ok) return;
    this.#verdicts.set(name, isMet ? passed(before.checked + 1) : failed('broken', otherwise));
  }

  check(): readonly CheckResult[] {
    const holds = [...this.#claims].map(([resource, { intervals }]) => {
      const permits = intervals.map((interval) => ({ ...interval, permits: 1 }));
      const verdict =
        resource === 'semaphore' ? checkPermits(permits, PERMITS) : checkExclusion(intervals);
      return { name: `exclusion of ${resource}`, verdict };
    });
    const numbers = [...this.#takes].map(([series, takes]) => ({
      name: `uniqueness of ${series}`,
      verdict: checkSequence({ takes, order: 'none' }),
    }));
    return [
      ...holds,
      ...numbers,
      { name: 'rate', verdict: checkRate(this.allowed, { ...RATE, errorMs: CLOCK_ERROR_MS }) },
      ...[...this.#verdicts].map(([name, verdict]) => ({ name, verdict })),
    ];
  }
}
