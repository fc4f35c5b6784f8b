/** A function with several features. It returns the processor time that the process has used. */
import { Holdfast } from 'holdfast';
import { config } from 'holdfast/config';
import { once } from 'holdfast/once';
import { rateLimit } from 'holdfast/rate-limit';
import { transactions } from 'holdfast/transaction';

const holdfast = new Holdfast();
const settings = config(holdfast, 'settings', { fallback: { price: 3 } });
const requests = rateLimit(holdfast, 'requests', { limit: 100, perMs: 60_000 });
const shop = transactions(holdfast, { tables: { accounts: ['pk', 'sk'] } });

export const handler = holdfast.handler(async ({ id }: { id: string }) => {
  await requests.take(id);
  const { value } = await settings.get();
  await once(holdfast, `order/${id}`, async () => {
    await shop.transact(async (tx) => {
      const key = { pk: `account/${id}`, sk: 'account' };
      const account = await tx.get('accounts', key);
      tx.put('accounts', { ...key, owed: Number(account?.owed ?? 0) + (value.price ?? 3) });
    });
  });
  return process.cpuUsage();
});
