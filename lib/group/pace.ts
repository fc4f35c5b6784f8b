/** Intervals between polls, and between searches for dead members. Each `Group` has its own. */
export interface GroupPace {
  readonly pollMs: number;
  readonly sweepMs: number;
}

/** The paces of a group's followers in one process. Their shared work goes at the fastest. */
export class FollowerPaces {
  /** Equal paces are counted, so that adding a follower doesn't look at all the others. */
  readonly #counted = new Map<string, GroupPace & { readonly count: number }>();

  /** `undefined` if there is no follower. */
  get fastest(): GroupPace | undefined {
    if (this.#counted.size === 0) return undefined;
    const paces = [...this.#counted.values()];
    return {
      pollMs: Math.min(...paces.map(({ pollMs }) => pollMs)),
      sweepMs: Math.min(...paces.map(({ sweepMs }) => sweepMs)),
    };
  }

  count({ pollMs, sweepMs }: GroupPace, change: 1 | -1): void {
    const key = `${pollMs} ${sweepMs}`;
    const count = (this.#counted.get(key)?.count ?? 0) + change;
    if (count === 0) this.#counted.delete(key);
    else this.#counted.set(key, { pollMs, sweepMs, count });
  }
}
