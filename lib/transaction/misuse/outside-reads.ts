import type { Attributes } from '../../core/table/attribute.ts';
import type { ItemAddress } from '../../core/table/engine.ts';
import { conflictOfSteps, nameOf } from '../errors.ts';
import { type Change, type ItemRow, needsRead } from '../rows.ts';

/**
 * The items that a run's function has read with `read()`, which no commit checks. A write that
 * builds on such a read would overwrite whatever has changed since.
 */
export class OutsideReads {
  readonly #names = new Set<string>();
  /** What the first `read()` of each item has returned. */
  readonly #found = new Map<string, Attributes | undefined>();
  /** Items that were written after such a read. */
  readonly #written = new Set<ItemRow>();
  /** Items that this run has also read through `tx`. In a group commit, `seen` may be another's. */
  readonly #checked = new Set<ItemRow>();

  noteRead(addresses: readonly ItemAddress[]): void {
    for (const address of addresses) this.#names.add(nameOf(address));
  }

  /** @param items by the names of their addresses */
  noteFound(items: ReadonlyMap<string, Attributes | undefined>): void {
    for (const [name, item] of items) if (!this.#found.has(name)) this.#found.set(name, item);
  }

  /**
   * Serves a later read through `tx`. With a newer item, the commit would miss that the function has
   * decided on an outdated one.
   */
  repeat(address: ItemAddress): Promise<Attributes | undefined> | undefined {
    if (this.#found.size === 0) return undefined;
    const name = nameOf(address);
    return this.#found.has(name) ? Promise.resolve(this.#found.get(name)) : undefined;
  }

  noteWrite(row: ItemRow): void {
    if (this.#names.size > 0 && this.#names.has(nameOf(row.address))) this.#written.add(row);
  }

  /** @param change what the step builds on. After a put or a delete, it reads nothing */
  noteCheck(row: ItemRow, change: Change | undefined): void {
    if (needsRead(change) || !this.#written.has(row)) this.#checked.add(row);
  }

  /** @throws `invalid-argument` */
  check(): void {
    for (const row of this.#written) {
      if (this.#checked.has(row)) continue;
      const why =
        'the callback has read this item with read(), which is no part of the transaction, so ' +
        'its write could undo another. Pass `tx` to your helpers, and read it with tx.get()';
      throw conflictOfSteps(row.address, why);
    }
  }
}
