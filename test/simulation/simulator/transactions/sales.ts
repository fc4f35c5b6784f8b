import type { Committed, Transaction } from '../../../../lib/transaction/index.ts';
import { type Client, ITEMS } from './process.ts';

const TOTAL = { id: 'sales' };

/** Thrown after a sale has made its writes. */
class Declined extends Error {}

/**
 * Numbers sales by one popular item. All clients get the same few keys again and again, and handle
 * them by group commit, or one by one.
 */
export class Sales {
  readonly #problems = new Set<string>();
  /** The number that callers were told for each key. */
  readonly #told = new Map<number, number>();
  readonly #announced = new Set<number>();
  #newest = 0;

  /** Returns the number of transactions that wrote something. */
  async step({ shop, random }: Client): Promise<number> {
    this.#newest += 2;
    const keys = Array.from(
      { length: random.integer(1, 6) },
      () => this.#newest - random.integer(0, 5),
    );
    const key = (number: number) => `sale/${number}`;
    const body = (tx: Transaction, number: number) =>
      this.#sell(tx, number, { isDeclined: random.chance(0.2) });
    const [first = 0] = keys;
    const results = random.chance(0.7)
      ? await shop.transactAllSettled(keys, body, { key })
      : await Promise.allSettled([shop.transact((tx) => body(tx, first), { key: key(first) })]);
    let written = 0;
    for (const [index, result] of results.entries()) {
      if (result.status === 'fulfilled') written += this.#note(keys[index] ?? 0, result.value);
      else if (!(result.reason instanceof Declined)) throw result.reason;
    }
    return written;
  }

  /** Checks that each number belongs to one key, and each key to the number that was told. */
  async problems({ shop }: Client): Promise<readonly string[]> {
    const [total] = await shop.read([[ITEMS, TOTAL]]);
    const stored = new Map<unknown, number>();
    for (let number = 1; number <= Number(total?.count ?? 0); number += 1) {
      const [sale] = await shop.read([[ITEMS, { id: `sale-${number}` }]]);
      if (sale?.isDeclined !== false) this.#problems.add(`sale ${number} is missing or declined`);
      if (stored.has(sale?.key)) this.#problems.add(`key ${sale?.key} was sold twice`);
      stored.set(sale?.key, number);
    }
    for (const [key, number] of this.#told) {
      if (stored.get(key) !== number) this.#problems.add(`key ${key} is not sale ${number}`);
    }
    return [...this.#problems];
  }

  async #sell(
    tx: Transaction,
    key: number,
    { isDeclined }: { isDeclined: boolean },
  ): Promise<number> {
    const count = Number((await tx.get(ITEMS, TOTAL))?.count ?? 0) + 1;
    tx.update(ITEMS, TOTAL, { set: { count } });
    await tx.insert(ITEMS, { id: `sale-${count}`, key, isDeclined });
    tx.onCommit(() => {
      if (this.#announced.has(key)) this.#problems.add(`key ${key} was announced twice`);
      this.#announced.add(key);
    });
    if (isDeclined) throw new Declined();
    return count;
  }

  #note(key: number, { value, isReplay }: Committed<number>): 0 | 1 {
    if ((this.#told.get(key) ?? value) !== value) this.#problems.add(`key ${key} has two results`);
    if (!isReplay && !this.#announced.has(key)) this.#problems.add(`key ${key} was not announced`);
    this.#told.set(key, value);
    return isReplay ? 0 : 1;
  }
}
