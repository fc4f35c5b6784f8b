/** Intervals between polls, and between searches for dead members. Each `Group` has its own. */
export interface GroupIntervals {
  readonly pollMs: number;
  readonly sweepMs: number;
}

/** Time that members get to join again after an outage. */
export function graceMsOf({ pollMs, sweepMs }: GroupIntervals): number {
  return pollMs + 2 * sweepMs;
}

/** The intervals of a group's followers in one process. Their shared work goes at the fastest. */
export class FollowerIntervals {
  /** Equal intervals are counted, so that adding a follower doesn't look at all the others. */
  readonly #counted = new Map<string, GroupIntervals & { readonly count: number }>();

  /** `undefined` if there is no follower. */
  get fastest(): GroupIntervals | undefined {
    if (this.#counted.size === 0) return undefined;
    const intervals = [...this.#counted.values()];
    return {
      pollMs: Math.min(...intervals.map(({ pollMs }) => pollMs)),
      sweepMs: Math.min(...intervals.map(({ sweepMs }) => sweepMs)),
    };
  }

  count({ pollMs, sweepMs }: GroupIntervals, change: 1 | -1): void {
    const key = `${pollMs} ${sweepMs}`;
    const count = (this.#counted.get(key)?.count ?? 0) + change;
    if (count === 0) this.#counted.delete(key);
    else this.#counted.set(key, { pollMs, sweepMs, count });
  }
}
