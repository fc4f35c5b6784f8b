import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Holdfast } from '../../lib/index.ts';
import { MemoryEngine } from '../../lib/testing/index.ts';
import type { Transaction, transactions } from '../../lib/transaction/index.ts';
import { buildRelease, LATEST_RELEASE } from '../../test/support/git/releases.ts';
import { buildThisRelease } from '../common/functions.ts';
import { atMost, type Figure, type Section, timed } from '../common/report.ts';
import { median, middleHalf } from '../common/statistics.ts';

interface Library {
  readonly Holdfast: typeof Holdfast;
  readonly transactions: typeof transactions;
}

type Body = (tx: Transaction) => unknown;

const RATIO_MAX = 1.05;
const tables = { stock: ['sku'] };
const PRODUCTS = Array.from({ length: 10 }, (_, index) => ({
  sku: `sku-${index}`,
  name: `product ${index}`,
  cents: 1_200,
  left: 1_000_000,
  tags: ['tea', 'green'],
  origin: { city: 'Uji', country: 'JP' },
}));
const KEYS = PRODUCTS.map(({ sku }) => ['stock', { sku }] as const);

const BODIES: Readonly<Record<string, Body>> = {
  async 'reads and updates'(tx) {
    for (const item of await tx.getAll(KEYS)) {
      if (!item || item.isWithdrawn) continue;
      tx.update('stock', { sku: item.sku }, { set: { left: Number(item.left) - 1 } });
    }
  },
  async 'reads, copies, and puts'(tx) {
    const items = await tx.getAll(KEYS);
    for (const item of items) tx.put('stock', { ...item, left: Number(item?.left) - 1 });
    return items;
  },
  'counts without reading'(tx) {
    for (const [table, key] of KEYS) tx.update(table, key, { add: { left: -1 } });
  },
  'puts without reading'(tx) {
    for (const product of PRODUCTS) tx.put('stock', product);
  },
};

/** Compares the processor time of a transaction with that of the latest release. */
export const processor: Section = {
  name: 'processor',
  async run(scale) {
    const [warmUp, pairs, calls] = scale === 'quick' ? [0, 1, 2] : [10, 60, 40];
    const libraries = [buildRelease(LATEST_RELEASE), await buildThisRelease()].map(load);
    const figures: Figure[] = [];
    for (const [name, body] of Object.entries(BODIES)) {
      const [released, today] = await Promise.all(libraries.map((each) => prepare(each, body)));
      if (released === undefined || today === undefined) throw new Error('a library is missing');
      const rounds: (readonly [releasedMs: number, todayMs: number])[] = [];
      while (rounds.length < warmUp + pairs) {
        // They take turns in going first, so that neither always collects the other's garbage.
        const firstMs = rounds.length % 2 === 0 ? await today(calls) : undefined;
        rounds.push([await released(calls), firstMs ?? (await today(calls))]);
      }
      const measured = rounds.slice(warmUp);
      const ratios = measured.map(([releasedMs, todayMs]) => todayMs / releasedMs);
      const value = median(ratios);
      const spread = middleHalf(ratios, 2);
      figures.push(
        { name, unit: 'ms', value: median(measured.map(([, todayMs]) => todayMs)) },
        {
          name: `${name}: ratio`,
          unit: 'times',
          value,
          spread,
          target: timed(atMost(value, RATIO_MAX)),
        },
      );
    }
    return {
      title: `Processor time of a transaction with ten items, beside ${LATEST_RELEASE}`,
      method: `medians of ${pairs} pairs of ${calls} calls on the table in memory, which is included`,
      figures,
    };
  },
};

function load(folder: string): Library {
  const require = createRequire(join(folder, 'package.json'));
  return { ...require('holdfast'), ...require('holdfast/transaction') };
}

/** Returns a function that makes calls, and returns the processor time of one in milliseconds. */
async function prepare(library: Library, body: Body): Promise<(calls: number) => Promise<number>> {
  const engine = new MemoryEngine({ tables: { ...tables, memory: ['pk', 'sk'] } });
  const shop = library.transactions(new library.Holdfast({ engine }), { tables });
  await shop.transact((tx) => PRODUCTS.map((product) => tx.put('stock', product)));
  return async (calls) => {
    const start = process.cpuUsage();
    for (let call = 0; call < calls; call += 1) await shop.transact(body);
    const { user, system } = process.cpuUsage(start);
    return (user + system) / 1_000 / calls;
  };
}
