import { Fifo } from '../../core/util/fifo.ts';

/**
 * A queue whose lanes take turns, while each lane keeps its order. With lanes `a` and `b`, the items
 * `a1 a2 a3 b1` leave as `a1 b1 a2 a3`. A new lane goes last, so no arrival changes {@link first}.
 */
export class TurnQueue<Item extends { readonly lane: object }> implements Iterable<Item> {
  readonly #lanes = new Map<object, Fifo<Item>>();
  /** The lanes that have items, in the order of their turns. */
  readonly #turns = new Fifo<Fifo<Item>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get first(): Item | undefined {
    return this.#turns.first?.first;
  }

  add(item: Item): void {
    const lane = this.#lanes.get(item.lane) ?? new Fifo<Item>();
    this.#lanes.set(item.lane, lane);
    this.#turns.add(lane);
    lane.add(item);
    this.#size += 1;
  }

  /** Removes an item, which ends the turn of its lane if it was first. False if it wasn't there. */
  delete(item: Item): boolean {
    const lane = this.#lanes.get(item.lane);
    const wasFirst = item === this.first;
    if (!lane?.delete(item)) return false;
    this.#size -= 1;
    if (wasFirst || lane.size === 0) this.#turns.delete(lane);
    if (lane.size === 0) this.#lanes.delete(item.lane);
    else this.#turns.add(lane);
    return true;
  }

  /** Yields the items in the order in which they would leave. */
  *[Symbol.iterator](): Iterator<Item> {
    const cursors = new Set(Array.from(this.#turns, (lane) => lane[Symbol.iterator]()));
    while (cursors.size > 0) {
      for (const cursor of cursors) {
        const next = cursor.next();
        if (next.done) cursors.delete(cursor);
        else yield next.value;
      }
    }
  }
}
