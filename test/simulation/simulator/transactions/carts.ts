import type { Engine } from '../../../../lib/core/table/engine.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { type Client, ITEMS } from './process.ts';

/** A cart is looked at for so many steps, so that payments and removals meet. */
const STEPS_PER_CART = 3;

/**
 * Transactions create carts, and delete them unless they are paid. A program without the library
 * pays: it only adds an attribute, and leaves the version alone. No paid cart may vanish.
 */
export class Carts {
  readonly #engine: Engine;
  readonly #paid = new Set<string>();
  #steps = 0;

  /** @param engine direct access to the tables, without faults */
  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Returns the number of transactions that wrote something. */
  async step({ shop, clock, random }: Client): Promise<number> {
    const key = { id: `cart-${Math.floor(this.#steps++ / STEPS_PER_CART)}` };
    const create = async (tx: Transaction) => {
      if (await tx.get(ITEMS, key)) return 0;
      tx.put(ITEMS, { ...key, cents: 100 });
      return 1;
    };
    const expire = async (tx: Transaction) => {
      const cart = await tx.get(ITEMS, key);
      if (cart === undefined || cart.paid) return 0;
      await sleep(clock, random.between(0, 20));
      tx.delete(ITEMS, key);
      return 1;
    };
    const { value: created } = await shop.transact(create);
    const paying = sleep(clock, random.between(0, 60)).then(() => this.#pay(key.id, random));
    const { value: deleted } = await shop.transact(expire).finally(() => paying);
    return created + deleted;
  }

  async problems({ shop }: Client): Promise<readonly string[]> {
    const problems: string[] = [];
    for (const id of this.#paid) {
      const [cart] = await shop.read([[ITEMS, { id }]]);
      if (!cart?.paid) problems.push(`${id} was deleted although it was paid`);
    }
    return problems;
  }

  async #pay(id: string, random: SeededRandom): Promise<void> {
    if (random.chance(0.3)) return;
    const { kind } = await this.#engine.write({
      kind: 'update',
      table: ITEMS,
      key: { id: { S: id } },
      update: 'SET paid = :yes',
      condition: 'attribute_exists(id)',
      values: { ':yes': { BOOL: true } },
    });
    if (kind === 'applied') this.#paid.add(id);
  }
}
