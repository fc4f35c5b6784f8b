/**
 * A set in order of arrival, as a doubly linked list. Seeing either end and removing any item take
 * constant time. A `Set` can't show its last item, and steps over removed items to find its first.
 */
export class Deque<Item extends object> implements Iterable<Item> {
  readonly #links = new Map<Item, { before: Item | undefined; after: Item | undefined }>();
  first: Item | undefined;
  last: Item | undefined;

  get size(): number {
    return this.#links.size;
  }

  /** Adds an item at the end, unless it is already there. */
  add(item: Item): void {
    if (this.#links.has(item)) return;
    this.#links.set(item, { before: undefined, after: undefined });
    this.#join(this.last, item);
    this.last = item;
  }

  /** Returns false if the item was not there. */
  delete(item: Item): boolean {
    const links = this.#links.get(item);
    if (links !== undefined) this.#join(links.before, links.after);
    return this.#links.delete(item);
  }

  #join(before: Item | undefined, after: Item | undefined): void {
    const [left, right] = [before && this.#links.get(before), after && this.#links.get(after)];
    if (left === undefined) this.first = after;
    else left.after = after;
    if (right === undefined) this.last = before;
    else right.before = before;
  }

  [Symbol.iterator](): Iterator<Item> {
    return this.#links.keys();
  }
}
