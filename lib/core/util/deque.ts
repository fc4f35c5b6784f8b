/** Items in order of arrival, of which both ends can be seen. Removing one takes linear time. */
export class Deque<Item> {
  readonly #items: Item[] = [];

  get first(): Item | undefined {
    return this.#items[0];
  }

  get last(): Item | undefined {
    return this.#items.at(-1);
  }

  add(item: Item): void {
    this.#items.push(item);
  }

  delete(item: Item): void {
    const index = item === this.last ? this.#items.length - 1 : this.#items.indexOf(item);
    if (index >= 0) this.#items.splice(index, 1);
  }
}
