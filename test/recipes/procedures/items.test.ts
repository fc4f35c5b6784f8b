import * as zod from 'zod';
import { decodeItem } from '../../../lib/core/table/codec.ts';
import { isHoldfastError } from '../../../lib/index.ts';
import { type Transaction, transactions } from '../../../lib/transaction/index.ts';
import { procedure } from './procedure.ts';

const tables = { products: ['sku'] } as const;
const SKUS = ['rice', 'salt', 'oil', 'figs'];

interface Declared {
  getProduct(tx: Transaction, sku: string): Promise<{ cents: number }>;
  products: { update(tx: Transaction, key: object, change: object): void };
}
type Version = (tx: Transaction, sku: string, cents: number) => Promise<unknown>;

procedure(
  'a migration of items keeps each change of a price',
  {
    sections: ['docs/reference/transactions.md#Migrate items of an older shape'],
    tables,
    faults: { duplicated: 0.1, 'answer-lost': 0.05 },
    slowMs: 10_000,
    controls: [
      {
        edits: [{ find: ', price: z.never().optional()', replace: '' }],
        violation: 'a change is lost',
      },
      {
        edits: [{ find: 'whichever attribute an item has', replace: '`price`' }],
        violation: 'the earlier version misses its attribute',
      },
    ],
  },
  async ({ world, text, person, traffic }) => {
    const { holdfast } = world.process('shop');
    const shop = transactions(holdfast, { tables });
    const modules = { zod, holdfast: { Holdfast: class {} } };
    const provided = { shop, console: { log: () => {} } };
    const { getProduct, products } = await text.block<Declared>('getProduct')(provided, modules);
    const expected = new Map(SKUS.map((sku) => [sku, 400]));
    for (const sku of SKUS) await shop.transact((tx) => tx.put('products', { sku, price: 4 }));

    const earlier: Version = async (tx, sku, cents) => {
      const hasPrice = (await tx.get('products', { sku }))?.price !== undefined;
      const isReady = hasPrice || text.says('whichever attribute an item has');
      world.check(isReady, 'the earlier version misses its attribute');
      tx.update('products', { sku }, { set: hasPrice ? { price: cents / 100 } : { cents } });
    };
    const migrating: Version = async (tx, sku, cents) => {
      // Some code forgets the call.
      if (world.random.chance(0.3)) await getProduct(tx, sku);
      products.update(tx, { sku }, { set: { cents } });
    };
    let fleet = [earlier];
    const busy = new Set<string>();
    const stop = traffic(2_000, async (index) => {
      const [sku, version] = [world.random.pick(SKUS), world.random.pick(fleet)];
      if (busy.has(sku)) return;
      busy.add(sku);
      try {
        await shop.transact((tx) => version(tx, sku, 500 + index));
        expected.set(sku, 500 + index);
      } catch (error) {
        if (!isHoldfastError(error, 'item-invalid')) throw error;
      }
      busy.delete(sku);
    });
    const migrateAll = async () => {
      for (const sku of SKUS) await shop.transact((tx) => getProduct(tx, sku));
    };
    await person.follow([
      { run: () => (fleet = [earlier, migrating]), undo: () => (fleet = [earlier]) },
      { run: () => (fleet = [migrating]), undo: () => (fleet = [earlier, migrating]) },
      migrateAll,
    ]);
    await stop();
    await migrateAll();
    for (const item of world.table.engine.tables.itemsOf('products')) {
      const { sku, cents } = decodeItem(item, Number);
      world.check(cents === (expected.get(`${sku}`) ?? 435), 'a change is lost');
    }
  },
);
