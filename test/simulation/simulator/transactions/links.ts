import { encodeItem } from '../../../../lib/core/table/codec.ts';
import type { Engine } from '../../../../lib/core/table/engine.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { type Client, ITEMS } from './process.ts';

/**
 * Other code creates links for one use, without a version or a count, and counts its own use with a
 * conditional write. A transaction adds to the count, reads the sum, and deletes or replaces the
 * link. No link may be used twice.
 */
export class Links {
  readonly #engine: Engine;
  readonly #usedTwice: string[] = [];
  #count = 0;

  /** @param engine direct access to the tables, without faults */
  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Returns the number of transactions that wrote something. */
  async step({ shop, clock, random, release }: Client): Promise<number> {
    // The pinned release doesn't compare a count that it neither reads by itself nor writes.
    if (release !== 'current') return 0;
    const key = { id: `link-${this.#count++}` };
    const item = encodeItem({ ...key, isOpen: true });
    const condition = 'attribute_not_exists(id)';
    await this.#engine.write({ kind: 'put', table: ITEMS, item, condition });
    const use = async (tx: Transaction) => {
      tx.update(ITEMS, key, { add: { uses: 1 } });
      const isFirst = (await tx.get(ITEMS, key))?.uses === 1;
      await sleep(clock, random.between(0, 100));
      if (random.chance(0.5)) tx.delete(ITEMS, key);
      else tx.put(ITEMS, key);
      return isFirst;
    };
    const outside = sleep(clock, random.between(0, 200)).then(() => this.#useOutside(key));
    const { value: isFirst } = await shop.transact(use).finally(() => outside);
    if (isFirst && (await outside)) this.#usedTwice.push(key.id);
    return 1;
  }

  async problems(): Promise<readonly string[]> {
    return this.#usedTwice.map((link) => `${link} was used twice`);
  }

  async #useOutside(key: { id: string }): Promise<boolean> {
    const { kind } = await this.#engine.write({
      kind: 'update',
      table: ITEMS,
      key: encodeItem(key),
      update: 'ADD uses :one',
      condition: 'attribute_exists(isOpen) AND attribute_not_exists(uses)',
      values: { ':one': { N: '1' } },
    });
    return kind === 'applied';
  }
}
