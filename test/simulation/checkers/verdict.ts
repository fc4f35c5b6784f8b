/**
 * Result of checking a history. Includes the number of facts that were checked, because a check
 * without facts always passes.
 */
export type Verdict<Anomaly extends string = string> = Passed | Failed<Anomaly>;

export interface Passed {
  readonly ok: true;
  /** Number of facts that were checked. Each check defines its own kind of fact. */
  readonly checked: number;
}

export interface Failed<Anomaly extends string = string> {
  readonly ok: false;
  readonly anomaly: Anomaly;
  /** Explains which operations contradict the guarantee. */
  readonly explanation: string;
}

export function passed(checked: number): Passed {
  return { ok: true, checked };
}

export function failed<Anomaly extends string>(
  anomaly: Anomaly,
  explanation: string,
): Failed<Anomaly> {
  return { ok: false, anomaly, explanation };
}

export function anomalyOf(verdict: Verdict): string {
  return verdict.ok ? 'none' : verdict.anomaly;
}

/**
 * Throws unless the verdict is a pass *and* is based on at least `atLeast` facts. Use this in tests
 * instead of `ok`, so that a workload without operations fails.
 */
export function demand(verdict: Verdict, atLeast = 1): void {
  if (!verdict.ok) throw new Error(`${verdict.anomaly}: ${verdict.explanation}`);
  if (verdict.checked < atLeast) {
    throw new Error(`no evidence: ${verdict.checked} facts were checked, ${atLeast} are demanded`);
  }
}

/** Runs checks until one fails. If all pass, returns the sum of their facts. */
export function allOf<Anomaly extends string>(
  ...checks: readonly (() => Verdict<Anomaly>)[]
): Verdict<Anomaly> {
  let checked = 0;
  for (const check of checks) {
    const verdict = check();
    if (!verdict.ok) return verdict;
    checked += verdict.checked;
  }
  return passed(checked);
}
