/** A transaction with too many items fails before it pays for their reads. */
import { expect, test } from 'vitest';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import {
  endingOf,
  statementsOf,
  TransactionStage,
} from '../../../support/features/transactions.ts';

const DENIED = { reason: 'access-denied', retryable: false, message: 'denied' } as const;
const TOO_LARGE = 'transaction-too-large';

const keys = (count: number, prefix = '') =>
  Array.from({ length: count }, (_, at) => ['items', { id: `${prefix}${at}` }] as const);

/** A shop that counts its reads of items, and may not read those whose id begins with `secret`. */
function open(lib?: Library) {
  const stage = new TransactionStage(lib);
  const counts = { reads: 0, commits: 0 };
  const shop = stage.client(async (call, next) => {
    if (statementsOf(call).some(({ table }) => table === 'items')) counts.commits += 1;
    if (call.operation !== 'get' || call.request.table !== 'items') return next();
    counts.reads += 1;
    const isSecret = JSON.stringify(call.request.key).includes('secret');
    return isSecret ? { kind: 'failed', failure: DENIED } : next();
  });
  return { stage, shop, counts };
}

async function run(body: (tx: Transaction) => Promise<unknown>, lib?: Library) {
  const { stage, shop, counts } = open(lib);
  const ending = await stage.run(endingOf(shop.transact(body).then(() => 'committed')));
  return { ending, ...counts };
}

guarantee(
  'getAll refuses too many keys unread',
  { without: { 'get-all-reads-first': 'readsNothing' } },
  async (lib) => {
    const { ending, reads } = await run((tx) => tx.getAll(keys(100)), lib);
    return { isRefused: ending === TOO_LARGE, readsNothing: reads === 0 };
  },
);

guarantee(
  'many reads at once stop at the limit',
  { without: { 'reads-have-no-limit': 'stopsAtLimit' } },
  async (lib) => {
    const body = (tx: Transaction) => Promise.all(keys(300).map((key) => tx.get(...key)));
    const { ending, reads } = await run(body, lib);
    return { isRefused: ending === TOO_LARGE, stopsAtLimit: reads === 100 };
  },
);

const ignoreRefusal = async (tx: Transaction) => {
  await tx.getAll(keys(100)).catch(() => []);
  tx.put('items', { id: 'total', value: 0 });
};

guarantee(
  'a caught refusal commits nothing',
  { without: { 'refused-read-commits': 'commitsNothing' } },
  async (lib) => {
    const { ending, commits } = await run(ignoreRefusal, lib);
    return { isRefused: ending === TOO_LARGE, commitsNothing: commits === 0 };
  },
);

guarantee(
  'in a group commit, a refusal fails only its input',
  { without: { 'refused-read-shares-a-commit': 'failsOnlyItsInput' } },
  async (lib) => {
    const { stage, shop, counts } = open(lib);
    const results = await stage.run(
      shop.transactAllSettled(
        ['a', 'large', 'b'],
        async (tx, id) => (id === 'large' ? ignoreRefusal(tx) : tx.put('items', { id, value: 1 })),
        { key: (id) => id },
      ),
    );
    const endings = results.map((each) => ('reason' in each ? each.reason.code : 'committed'));
    return {
      failsOnlyItsInput: `${endings}` === `committed,${TOO_LARGE},committed`,
      readsNothing: counts.reads === 0,
    };
  },
);

test.each<[string, number, (tx: Transaction) => Promise<unknown>]>([
  ['after other reads', 60, (tx) => tx.getAll(keys(60)).then(() => tx.getAll(keys(40, 'b')))],
  ['beside other reads', 60, (tx) => Promise.all([tx.getAll(keys(60)), tx.getAll(keys(40, 'b'))])],
  [
    'after writes',
    0,
    (tx) => {
      for (const key of keys(60)) tx.put(...key);
      return tx.getAll(keys(40, 'b'));
    },
  ],
  [
    'in a loop',
    100,
    async (tx) => {
      for (const key of keys(300)) await tx.get(...key);
    },
  ],
  ['in checks', 100, (tx) => Promise.all(keys(300).map((key) => tx.check(...key, () => true)))],
])('too many items are refused early %s', async (_, reads, body) => {
  expect(await run(body)).toEqual({ ending: TOO_LARGE, reads, commits: 0 });
});

test('the refusal counts the items that the function has asked for', async () => {
  const { stage, shop } = open();
  const refused = stage.run(shop.transact((tx) => tx.getAll(keys(1_000))));
  await expect(refused).rejects.toThrow('items: 1,000, at most 99');
});

test.each<[string, (tx: Transaction) => Promise<unknown>]>([
  ['99 keys, each twice', (tx) => tx.getAll([...keys(99), ...keys(99)])],
  ['keys that were read before', (tx) => tx.getAll(keys(60)).then(() => tx.getAll(keys(99)))],
  ['invalid keys', (tx) => tx.getAll([...keys(99), ['unknown', {}]]).catch(() => [])],
  [
    'reads that fail',
    async (tx) => {
      const all = [...keys(50, 'secret'), ...keys(99)];
      const reads = await Promise.allSettled(all.map((key) => tx.get(...key)));
      expect(reads.filter(({ status }) => status === 'fulfilled')).toHaveLength(99);
      await tx.getAll(keys(99));
    },
  ],
])('a transaction of 99 items commits with %s', async (_, body) => {
  expect(await run(body)).toMatchObject({ ending: 'committed' });
});

test('the inputs of a group commit may together read more than 99 items', async () => {
  const { stage, shop } = open();
  const read = (tx: Transaction, id: string) => tx.getAll(keys(60, id)).then(() => id);
  const results = await stage.run(shop.transactAllSettled(['a', 'b'], read, { key: (id) => id }));
  expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled']);
});
