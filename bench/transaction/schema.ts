import { z } from 'zod';
import { attributesBytes } from '../../lib/core/table/attribute.ts';
import { encodeItem } from '../../lib/core/table/codec.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { type TypedTable, transactions, typedTable } from '../../lib/transaction/index.ts';
import { atMost, type Figure, type Section, timed } from '../common/report.ts';
import { median, middleHalf } from '../common/statistics.ts';

const line = z.object({ sku: z.string(), note: z.string(), count: z.int().default(1) });
const cartSchema = z.object({ id: z.string(), lines: z.record(z.string(), line) });
type Cart = z.input<typeof cartSchema>;

const plain = typedTable<Cart>('carts').keyedBy('id');
const checked = typedTable('carts', { schema: cartSchema }).keyedBy('id');

interface Size {
  readonly items: number;
  readonly kilobytes: number;
}

/** The largest commit has 99 items and its marker. */
const PAIRS: readonly (readonly [small: Size, large: Size])[] = [
  [
    { items: 10, kilobytes: 1 },
    { items: 99, kilobytes: 1 },
  ],
  [
    { items: 1, kilobytes: 30 },
    { items: 1, kilobytes: 300 },
  ],
];
/** For ten times the data. A check in quadratic time would take a hundred times as long. */
const GROWTH_MAX = 20;

/** Measures how the time of a schema's check grows with the number and the size of the items. */
export const schema: Section = {
  name: 'schema',
  async run(scale) {
    const [warmUp, count] = scale === 'quick' ? [0, 1] : [5, 30];
    const figures: Figure[] = [];
    for (const pair of PAIRS) {
      const added: number[] = [];
      for (const size of pair) {
        const rounds: (readonly [number, number])[] = [];
        while (rounds.length < warmUp + count)
          rounds.push([await processorMs(plain, size), await processorMs(checked, size)]);
        const measured = rounds.slice(warmUp);
        const differences = measured.map(([without, withSchema]) => withSchema - without);
        const name = `${size.items} × ${size.kilobytes} KB`;
        const withoutMs = measured.map(([without]) => without);
        figures.push(figureOf(`${name}: without a schema`, withoutMs));
        figures.push(figureOf(`${name}: added by the schema`, differences));
        added.push(median(differences));
      }
      const [small = 0, large = 0] = added;
      const value = large / Math.max(small, 0.001);
      const target = timed(atMost(value, GROWTH_MAX));
      figures.push({ name: 'growth for ten times the data', unit: 'times', value, target });
    }
    return {
      title: 'A transaction reads carts and writes them back, with and without a schema of zod',
      method:
        `processor time of ${count} pairs on the table in memory, which is included; ` +
        'each line of a cart lacks a default, and has an attribute that the schema does not know',
      figures,
    };
  },
};

function figureOf(name: string, valuesMs: readonly number[]): Figure {
  return { name, unit: 'ms', value: median(valuesMs), spread: middleHalf(valuesMs, 1) };
}

async function processorMs(carts: TypedTable<Cart, 'id'>, size: Size): Promise<number> {
  const tables = carts.definition;
  const table = new VirtualTable({ tables, latency: 'none' });
  const shop = transactions(table.process('shop').holdfast, { tables });
  const keys = Array.from({ length: size.items }, (_, index) => ({ id: `cart-${index}` }));
  const lines = linesOf(size.kilobytes);
  await table.clock.run(shop.transact((tx) => keys.map((key) => plain.put(tx, { ...key, lines }))));
  const start = process.cpuUsage();
  await table.clock.run(
    shop.transact(async (tx) => {
      for (const cart of await carts.getAll(tx, keys)) if (cart) carts.put(tx, cart);
    }),
  );
  const { user, system } = process.cpuUsage(start);
  return (user + system) / 1_000;
}

function linesOf(kilobytes: number): Cart['lines'] {
  const entryOf = (index: number) =>
    [`line-${index}`, { sku: `sku-${index}`, note: 'n'.repeat(60), isGift: true }] as const;
  const lineBytes = attributesBytes(encodeItem(Object.fromEntries([entryOf(1_000)])));
  const length = Math.round((1_024 * kilobytes) / lineBytes);
  return Object.fromEntries(Array.from({ length }, (_, index) => entryOf(index)));
}
