import type { StateId } from './model.ts';

/**
 * Set of configurations that a search has visited. A configuration is the operations that took
 * effect, and the resulting state. A hash finds candidates, which are then compared exactly.
 */
export class Configurations {
  /** One bit for each operation that has taken effect, 32 to a word. */
  readonly #effective: Int32Array;
  readonly #byHash = new Map<number, Configuration[]>();
  /** Hash of the bits, updated with each change. */
  #hash = 0;
  #size = 0;

  constructor(operations: number) {
    this.#effective = new Int32Array(Math.ceil(operations / 32));
  }

  get size(): number {
    return this.#size;
  }

  /** Marks an operation as effective, or removes that mark. */
  flip(index: number): void {
    const word = index >>> 5;
    this.#effective[word] = (this.#effective[word] ?? 0) ^ (1 << (index & 31));
    this.#hash ^= scatter(index);
  }

  /** Adds the current operations with `state`. Returns false if that is already in the set. */
  add(state: StateId): boolean {
    const sameHash = this.#byHash.get(this.#hash);
    if (sameHash === undefined) {
      this.#byHash.set(this.#hash, [{ effective: this.#effective.slice(), state }]);
    } else {
      if (sameHash.some((other) => this.#isPresent(other, state))) return false;
      sameHash.push({ effective: this.#effective.slice(), state });
    }
    this.#size += 1;
    return true;
  }

  #isPresent(other: Configuration, state: StateId): boolean {
    if (other.state !== state) return false;
    return other.effective.every((word, index) => word === this.#effective[index]);
  }
}

interface Configuration {
  readonly effective: Int32Array;
  readonly state: StateId;
}

/** Hashes a small number to 32 bits (the finalizer of MurmurHash3). */
function scatter(index: number): number {
  let mixed = Math.imul(index + 1, 0x9e3779b1);
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}
