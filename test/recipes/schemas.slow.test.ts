import { decodeItem } from '../../lib/core/table/codec.ts';
import { type Transaction, transactions } from '../../lib/transaction/index.ts';
import { promise } from './promise.ts';

const tables = { products: ['sku'] } as const;
const tea = { sku: 'tea' };

promise<(tx: Transaction, sku: string) => Promise<{ cents: number } | undefined>>(
  'an item of an older shape is migrated once, and keeps its other attributes',
  {
    names: ['getProduct'],
    tables,
    controls: [
      {
        find: "products.update(tx, { sku }, { set: { cents }, remove: ['price'] });",
        replace: 'products.put(tx, { sku, cents });',
        violation: 'an attribute is lost',
      },
    ],
  },
  async (world, recipe) => {
    const setUp = transactions(world.observer(), { tables });
    await setUp.transact((tx) => tx.put('products', { ...tea, price: 4.35, origin: 'Assam' }));
    const raisePrice = world.services<number, unknown>(({ holdfast }) => {
      const getProduct = recipe();
      const shop = transactions(holdfast, { tables });
      const raise = async (tx: Transaction) => {
        const product = await getProduct(tx, tea.sku);
        tx.update('products', tea, { set: { cents: Number(product?.cents) + 1 } });
      };
      return (index) => shop.transact(raise, { key: `raise/${index}` });
    });
    await world.callers(6, 3_000, (index) => world.deliver(() => raisePrice(index)));
    const [stored = {}] = world.table.engine.tables.itemsOf('products');
    const { cents, origin } = decodeItem(stored);
    world.check(cents === 435 + 6, 'a later change is lost');
    world.check(origin === 'Assam', 'an attribute is lost');
  },
);
