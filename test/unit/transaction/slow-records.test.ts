import { expect, test } from 'vitest';
import { VirtualTable } from '../../../lib/testing/index.ts';
import { type Transaction, transactions } from '../../../lib/transaction/index.ts';

const tables = { reports: ['id'] };

/** Returns the write units that a function of 30 seconds spends on records that take these times. */
async function bill(durationsMs: readonly number[]): Promise<number> {
  const table = new VirtualTable({ tables });
  const consumer = table.function(
    'consumer',
    ({ holdfast, sleep }) => {
      const shop = transactions(holdfast, { tables });
      const count = async (tx: Transaction, durationMs: number) => {
        await sleep(durationMs);
        tx.update('reports', { id: 'total' }, { add: { count: 1 } });
      };
      return holdfast.handler(() =>
        shop.transactAllSettled(durationsMs, count, { key: (_, index) => `${index}` }),
      );
    },
    { timeoutMs: 30_000 },
  );
  await table.clock.run(consumer.invoke({}));
  return table.capacity.bill().writeUnits;
}

test.each([
  [300, 300],
  [9_000, 9_000],
  [20_000, 0],
])('records of %i and %i ms share a commit', async (...durationsMs) => {
  expect(await bill(durationsMs)).toBe(await bill([0, 0]));
});
