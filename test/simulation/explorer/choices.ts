/** Makes every decision of an execution. With the same decisions, an execution repeats itself. */
export interface Chooser {
  /** Returns a number below `count`. */
  choose(count: number): number;
}

/** A decision: the chosen option, and the number of options. */
interface Choice {
  readonly count: number;
  readonly taken: number;
}

/** A part of the tree, so that several processes can share the work. */
export interface Share {
  readonly index: number;
  readonly of: number;
}

/** Shares only differ in decisions up to this depth. */
const SHARE_DEPTH = 6;

/**
 * Generates every sequence of decisions of a program, depth first, by running the program again and
 * again. The program only has to be deterministic.
 *
 * ```ts
 * const tree = new ChoiceTree();
 * while (tree.next()) run(tree);
 * ```
 */
export class ChoiceTree implements Chooser {
  readonly #share: Share;
  readonly #path: Choice[] = [];
  #depth = 0;
  #branches = 0;
  #started = false;

  constructor(share: Share = { index: 0, of: 1 }) {
    this.#share = share;
  }

  /** Starts the next execution. Returns false if there are no more. */
  next(): boolean {
    this.#depth = 0;
    if (!this.#started) {
      this.#started = true;
      return true;
    }
    // Count up, as with a number whose digits have different bases.
    for (;;) {
      const last = this.#path.pop();
      if (last === undefined) return false;
      if (last.taken + 1 === last.count) continue;
      this.#path.push({ count: last.count, taken: last.taken + 1 });
      return true;
    }
  }

  choose(count: number): number {
    if (!Number.isInteger(count) || count < 1) throw new RangeError(`nothing to choose: ${count}`);
    const known = this.#path[this.#depth];
    this.#depth += 1;
    if (known === undefined) {
      this.#path.push({ count, taken: 0 });
      return 0;
    }
    // The same decisions led to another question, so the program is not deterministic.
    if (known.count !== count) {
      const was = `decision ${this.#depth} had ${known.count} options`;
      throw new Error(`not deterministic: ${was}, and now ${count}`);
    }
    return known.taken;
  }

  /** Decisions of this execution, to replay it. */
  taken(): number[] {
    return this.#path.slice(0, this.#depth).map((choice) => choice.taken);
  }

  /**
   * Call this after an execution. Returns true if it belongs to this share. Otherwise, all other
   * executions in the same branch are skipped. Each share has to run the first one of each branch.
   */
  isOurs(): boolean {
    if (this.#share.of === 1) return true;
    const beginsBranch = this.#path.slice(SHARE_DEPTH).every((choice) => choice.taken === 0);
    if (beginsBranch) this.#branches += 1;
    const ours = this.#branches % this.#share.of === this.#share.index;
    if (!ours) this.#path.length = Math.min(this.#path.length, SHARE_DEPTH);
    return ours;
  }
}

/** Repeats the decisions of an execution, and then always chooses the first option. */
export class Replay implements Chooser {
  readonly #taken: readonly number[];
  #asked = 0;

  constructor(taken: readonly number[]) {
    this.#taken = taken;
  }

  choose(count: number): number {
    const response = this.#taken[this.#asked] ?? 0;
    this.#asked += 1;
    if (response < count) return response;
    throw new Error(`decision ${this.#asked} has only ${count} options, not ${response + 1}`);
  }
}

export function pick<T>(chooser: Chooser, options: readonly T[]): T {
  return options[chooser.choose(options.length)] as T;
}
