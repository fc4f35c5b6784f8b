import { decodeItem, encodeItem } from '../../../lib/core/table/codec.ts';
import { isHoldfastError } from '../../../lib/index.ts';
import { type Transaction, transactions } from '../../../lib/transaction/index.ts';
import { procedure } from './procedure.ts';

const tables = { products: ['sku'] } as const;
const SKUS = ['rice', 'salt', 'oil', 'figs'];

interface Declared {
  getProduct(tx: Transaction, sku: string): Promise<{ cents: number }>;
  products: { update(tx: Transaction, key: object, change: object): void };
}
interface ForBothShapes {
  getCents(tx: Transaction, sku: string): Promise<number | undefined>;
  setCents(tx: Transaction, sku: string, cents: number): Promise<void>;
}
/** Sets a price, and returns the one before, if it has read that. */
type Version = (tx: Transaction, sku: string, cents: number) => Promise<number | undefined>;

procedure(
  'a migration of items keeps each change of a price',
  {
    sections: ['examples/recipes/migrate-items.md#Steps'],
    tables,
    faults: { duplicated: 0.1, 'answer-lost': 0.05 },
    slowMs: 10_000,
    controls: [
      { edits: [{ find: 'stored.cents ?? ', replace: '' }], violation: 'a change is lost' },
      {
        edits: [{ find: 'stored?.cents === undefined', replace: 'stored?.price !== undefined' }],
        violation: 'a change is lost',
      },
      {
        edits: [{ find: ', price: z.never().optional()', replace: '' }],
        violation: 'an outdated price stays',
      },
      { variation: 'skips the version for both shapes', violation: 'a change is lost' },
    ],
  },
  async ({ world, text, person, traffic, varies }) => {
    const { holdfast } = world.process('shop');
    const shop = transactions(holdfast, { tables });
    const modules = { holdfast: { Holdfast: class {} } };
    const provided = { shop, console: { log: () => {} } };
    const { getProduct, products } = await text.block<Declared>('getProduct')(provided, modules);
    const expected = new Map(SKUS.map((sku) => [sku, 400]));
    for (const sku of SKUS) await shop.transact((tx) => tx.put('products', { sku, price: 4 }));

    const { getCents, setCents } = await text.block<ForBothShapes>('setCents')();

    const oldest: Version = async (tx, sku, cents) => {
      tx.update('products', { sku }, { set: { price: cents / 100 } });
      return undefined;
    };
    const forBoth: Version = async (tx, sku, cents) => {
      const before = await getCents(tx, sku);
      await setCents(tx, sku, cents);
      return before;
    };
    const migrating: Version = async (tx, sku, cents) => {
      // Some code forgets the call.
      const before = world.random.chance(0.3) ? await getProduct(tx, sku) : undefined;
      products.update(tx, { sku }, { set: { cents } });
      return before?.cents;
    };
    const earlier = varies('skips the version for both shapes') ? oldest : forBoth;
    let fleet = [oldest, earlier];
    const busy = new Set<string>();
    const stop = traffic(2_000, async (index) => {
      const [sku, version] = [world.random.pick([...expected.keys()]), world.random.pick(fleet)];
      if (busy.has(sku)) return;
      busy.add(sku);
      try {
        const { value: before } = await shop.transact((tx) => version(tx, sku, 500 + index));
        world.check(before === undefined || before === expected.get(sku), 'a change is lost');
        const stored = world.table.engine.tables.peek({
          table: 'products',
          key: encodeItem({ sku }),
        });
        world.check(version !== migrating || !stored?.price, 'an outdated price stays');
        expected.set(sku, 500 + index);
      } catch (error) {
        if (!isHoldfastError(error, 'item-invalid')) throw error;
      }
      busy.delete(sku);
    });
    await person.hesitate();
    fleet = [earlier];
    // An import has written the new attribute, and left the old one.
    await shop.transact((tx) => tx.put('products', { sku: 'nuts', price: 4, cents: 450 }));
    expected.set('nuts', 450);
    const migrateAll = async () => {
      for (const sku of expected.keys()) await shop.transact((tx) => getProduct(tx, sku));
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
