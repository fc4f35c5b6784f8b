import { failed, passed, type Verdict } from './verdict.ts';

/** A call that a quota let through, in true time. */
export interface Use {
  readonly atMs: number;
  readonly units: number;
}

/** Checks that no window has more than `limit` units, wherever it starts. Counts uses as facts. */
export function checkBudget(
  uses: readonly Use[],
  { limit, perMs }: { readonly limit: number; readonly perMs: number },
): Verdict<'exceeded'> {
  const window: Use[] = [];
  let sum = 0;
  for (const use of uses) {
    window.push(use);
    sum += use.units;
    while (use.atMs - (window[0] ?? use).atMs >= perMs) sum -= window.shift()?.units ?? 0;
    if (sum > limit) return failed('exceeded', `${sum} of ${limit} units up to ${use.atMs} ms`);
  }
  return passed(uses.length);
}
