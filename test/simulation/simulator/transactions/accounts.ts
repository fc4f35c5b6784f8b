import { type Clock, sleep } from '../../../../lib/core/util/clock.ts';
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import type { PlainItem, Transaction } from '../../../../lib/transaction/index.ts';
import { type Client, ITEMS } from './process.ts';

const ACCOUNTS = ['a', 'b', 'c'].map((name) => ({ id: `account-${name}` }));
const TOTAL = 9;

/**
 * Moves money between accounts, whose total must never change. Empty accounts are deleted and
 * recreated by the next payment, so that late copies of requests can match again.
 */
export class Accounts {
  readonly #problems = new Set<string>();

  async open({ shop }: Client): Promise<void> {
    await shop.transact((tx) => {
      for (const key of ACCOUNTS) tx.put(ITEMS, { ...key, balance: TOTAL / ACCOUNTS.length });
    });
  }

  /** Returns the number of transactions that wrote something. */
  async step({ shop, clock, random }: Client): Promise<number> {
    if (random.chance(0.7)) return (await shop.transact((tx) => transfer(tx, random))).value;
    const keys = ACCOUNTS.map((key) => [ITEMS, key] as const);
    const { value: items } = random.chance(0.5)
      ? await shop.transact((tx) => readSlowly(tx, clock))
      : { value: await shop.read(keys) };
    const total = items.reduce((sum, item) => sum + balanceOf(item), 0);
    if (total !== TOTAL) this.#problems.add(`the accounts have ${total}, not ${TOTAL}`);
    return 0;
  }

  async problems(client: Client): Promise<readonly string[]> {
    await this.step(client);
    return [...this.#problems];
  }
}

/** Leaves time for a transfer between the reads, which parallel reads would rarely meet. */
function readSlowly(tx: Transaction, clock: Clock): Promise<(PlainItem | undefined)[]> {
  return Array.fromAsync(ACCOUNTS, (key) => sleep(clock, 100).then(() => tx.get(ITEMS, key)));
}

async function transfer(tx: Transaction, random: SeededRandom): Promise<0 | 1> {
  const from = random.pick(ACCOUNTS);
  const to = random.pick(ACCOUNTS.filter((key) => key !== from));
  const [source, target] = await tx.getAll([
    [ITEMS, from],
    [ITEMS, to],
  ]);
  const balance = balanceOf(source);
  if (balance === 0) return 0;
  const amount = random.integer(1, balance);
  if (amount === balance) tx.delete(ITEMS, from);
  else tx.update(ITEMS, from, { set: { balance: balance - amount } });
  if (target === undefined) await tx.insert(ITEMS, { ...to, balance: amount });
  else tx.update(ITEMS, to, { set: { balance: balanceOf(target) + amount } });
  return 1;
}

function balanceOf(item: PlainItem | undefined): number {
  return Number(item?.balance ?? 0);
}
