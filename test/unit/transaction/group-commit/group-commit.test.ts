import { expect, test } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Interceptor } from '../../../../lib/testing/index.ts';
import type { Committed, Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import {
  busyWith,
  interrupted,
  keyOf,
  lost,
  TransactionStage,
} from '../../../support/features/transactions.ts';

const STOCK = { id: 'stock' };
const byInput = { key: (input: unknown) => `key-${input}` };
const range = (length: number) => Array.from({ length }, (_, index) => index);
const count = (tx: Transaction) =>
  tx.update('items', STOCK, { add: { value: 1 }, mustExist: false });

async function sell(tx: Transaction) {
  const stock = await tx.get<{ value: number }>('items', STOCK);
  if (!stock?.value) throw new Error('sold out');
  tx.update('items', STOCK, { set: { value: stock.value - 1 } });
  return stock.value;
}

function endingsOf(results: PromiseSettledResult<Committed<unknown>>[]) {
  return results.map((each) =>
    each.status === 'fulfilled' ? each.value.value : (each.reason.code ?? each.reason.message),
  );
}

function setUp() {
  const stage = new TransactionStage();
  const sent: string[] = [];
  const shop = stage.client(({ operation }, next) => {
    sent.push(operation);
    return next();
  });
  return {
    stage,
    shop,
    sent,
    commits: () => sent.filter((each) => each === 'transactWrite').length,
  };
}

/** Replaces the first commit. */
function atFirstCommit(around: Interceptor): Interceptor {
  let commits = 0;
  return (call, next) =>
    call.operation === 'transactWrite' && commits++ === 0 ? around(call, next) : next();
}

test('inputs share three requests, and the last units go to the first of them', async () => {
  const { stage, shop, sent } = setUp();
  await stage.client().transact((tx) => tx.put('items', { ...STOCK, value: 2 }));
  expect(endingsOf(await shop.transactAllSettled(range(3), sell, byInput))).toEqual([
    2,
    1,
    'sold out',
  ]);
  expect(sent).toEqual(['batchGet', 'get', 'transactWrite']);
});

test('no inputs take no request', async () => {
  const { shop, sent } = setUp();
  expect([await shop.transactAllSettled(new Set(), sell, byInput), sent]).toEqual([[], []]);
});

test('commits are filled with items, and each function runs once', async () => {
  const { stage, shop, commits } = setUp();
  const results = await shop.transactAllSettled(range(250), count, byInput);
  expect(results).toMatchObject(range(250).map(() => ({ value: { attempts: 1 } })));
  expect([stage.storedValue('stock'), commits()]).toEqual(['250', 3]);
});

test('commits are filled with bytes', async () => {
  const { shop, commits } = setUp();
  const text = 'x'.repeat(390_000);
  const results = await shop.transactAllSettled(
    range(12),
    (tx, id) => tx.put('items', { id: `${id}`, text }),
    byInput,
  );
  expect([new Set(results.map(({ status }) => status)), commits()]).toEqual([
    new Set(['fulfilled']),
    2,
  ]);
});

test('a key that comes twice is a replay, and costs no further commit', async () => {
  const { stage, shop, commits } = setUp();
  const results = await shop.transactAllSettled([1, 1, 2, 2], count, byInput);
  expect(results).toMatchObject(
    [false, true, false, true].map((isReplay) => ({ value: { isReplay } })),
  );
  expect([stage.storedValue('stock'), commits()]).toEqual(['2', 1]);
});

test.each<[string, (tx: Transaction) => unknown]>([
  ['transaction-too-large', (tx) => range(100).map((id) => tx.put('items', { id: `${id}` }))],
  ['transaction-too-large', (tx) => tx.put('items', { id: 'a', text: 'x'.repeat(500_000) })],
  ['invalid-argument', () => Symbol('no data')],
  ['invalid-argument', (tx) => tx.put('items', { id: '' })],
  ['invalid-argument', (tx) => tx.update('items', { id: 'taken' }, { add: { text: 1 } })],
  ['check-failed', (tx) => tx.insert('items', { id: 'taken' })],
])('one input fails alone, with %s (%#)', async (code, spoil) => {
  const { stage, shop } = setUp();
  stage.write({ ...keyOf('taken'), text: { S: 'text' } });
  const body = (tx: Transaction, input: number) => {
    count(tx);
    return input === 1 ? spoil(tx) : input;
  };
  expect(endingsOf(await shop.transactAllSettled(range(3), body, byInput))).toEqual([0, code, 2]);
  expect(stage.storedValue('stock')).toBe('2');
});

test('key, fingerprint and the function get no index', async () => {
  const { shop } = setUp();
  await shop.transactAllSettled(['tea'], (...given) => given.length, {
    key: (...given) => given.join('/'),
    fingerprint: (...given) => given,
  });
  const repeated = await shop.transact(count, { key: 'tea', fingerprint: ['tea'] });
  expect(repeated).toMatchObject({ value: 2, isReplay: true });
});

test.each([
  ['body', (_tx: Transaction, _sku: string, discount?: number) => discount, {}],
  ['key', count, { key: (_: string, index?: number) => `line/${index}` }],
  ['fingerprint', count, { fingerprint: (_: string, index?: number) => index }],
])('a %s that declares a parameter for an index is refused', async (argument, body, options) => {
  const call = setUp().shop.transactAllSettled<string, unknown>(['tea'], body, {
    key: String,
    ...options,
  });
  await expect(call).rejects.toMatchObject({ code: 'invalid-argument', argument });
});

test('an input without a key fails alone', async () => {
  const results = await setUp().shop.transactAllSettled(['a', undefined], () => 1, {
    key: (input) => input as string,
  });
  expect(results).toMatchObject([{ value: { value: 1 } }, { reason: { argument: 'key' } }]);
});

test.each([
  ['inputs', 'text', byInput],
  ['key', [], undefined],
  ['key', [], { key: 'one for all' }],
  ['fingerprint', [], { ...byInput, fingerprint: {} }],
  ['options', [], { ...byInput, timeout: 5 }],
])('a group commit refuses its %s (%#)', async (argument, inputs, options) => {
  await expect(
    setUp().shop.transactAllSettled(inputs, count, options as never),
  ).rejects.toMatchObject({ argument });
});

test('inputs that read items of their own fetch them side by side', async () => {
  const stage = new TransactionStage();
  const shop = stage.client((_, next) => sleep(stage.clock, 10).then(() => next()));
  await stage.run(
    shop.transactAllSettled(range(99), (tx, id) => tx.get('items', { id: `${id}` }), byInput),
  );
  expect(stage.clock.monotonicMs()).toBe(60);
});

test('inputs that read a hot key run once each', async () => {
  const { stage, shop } = setUp();
  stage.write({ ...keyOf('stock'), value: { N: '500' } });
  const results = await shop.transactAllSettled(range(250), sell, byInput);
  expect(results).toMatchObject(range(250).map(() => ({ value: { attempts: 1 } })));
});

test('a timeout keeps the work of slow functions, and a second call does the rest', async () => {
  const { stage, shop } = setUp();
  const slowly = (tx: Transaction) => sleep(stage.clock, 300).then(() => count(tx));
  const first = shop.transactAllSettled(range(10), slowly, { ...byInput, timeoutMs: 2_000 });
  await expect(stage.run(first)).rejects.toMatchObject({ code: 'transaction-timeout' });
  expect(stage.storedValue('stock')).toBe('6');
  await stage.run(shop.transactAllSettled(range(10), slowly, byInput));
  expect(stage.storedValue('stock')).toBe('10');
});

test.each<[string, Interceptor]>([
  [
    'transaction-conflict',
    async (call, next) => (call.operation === 'transactWrite' ? busyWith(call) : next()),
  ],
  ['store-unavailable', async (call, next) => (call.operation === 'get' ? lost : next())],
])('%s rejects the whole call', async (code, atTable) => {
  const stage = new TransactionStage();
  const call = stage
    .client(atTable)
    .transactAllSettled(range(3), sell, { ...byInput, maxAttempts: 3 });
  await expect(stage.run(call)).rejects.toMatchObject({ code });
});

guarantee(
  'transact() knows each key of a group commit',
  { without: 'batch-has-one-marker' },
  async (lib) => {
    const shop = new TransactionStage(lib).client();
    await shop.transactAllSettled(range(2), count, byInput);
    return (await shop.transact(count, { key: 'key-1' })).isReplay;
  },
);

guarantee(
  "an input isn't refused for an outdated read",
  { without: 'batch-drops-reads-of-an-error' },
  async (lib) => {
    const stage = new TransactionStage(lib);
    const restock = () => stage.write({ ...keyOf('stock'), value: { N: '5' } });
    const body = interrupted(restock, (tx, pause) => sell(tx).finally(pause));
    return (
      endingsOf(await stage.run(stage.client().transactAllSettled([1], body, byInput)))[0] === 5
    );
  },
);

guarantee(
  "a refused input's key can't be committed late",
  { without: 'batch-leaves-an-error-open' },
  async (lib) => {
    const stage = new TransactionStage(lib);
    const arrive = await new Promise<() => Promise<unknown>>((resolve) => {
      const dying = stage.client(atFirstCommit((_, next) => new Promise(() => resolve(next))));
      void dying.transact(count, { key: 'key-1' });
    });
    await stage.client().transactAllSettled([0, 1], (tx, input) => input && sell(tx), byInput);
    await arrive();
    return stage.storedValue('stock') === undefined;
  },
);

guarantee(
  "a put keeps an earlier input's fence",
  { without: 'batch-erases-a-fence' },
  async (lib) => {
    const shop = new TransactionStage(lib).client();
    await shop.transactAllSettled(
      [2e15, undefined],
      (tx, fence) => tx.put('items', { ...STOCK, fence }),
      byInput,
    );
    return (await shop.read([['items', STOCK]]))[0]?.fence === 2e15;
  },
);

guarantee(
  "an input can't guard what an earlier one has released",
  { without: 'batch-shares-a-release' },
  async (lib) => {
    const stage = new TransactionStage(lib);
    const holdfast = stage.holdfast();
    const hold = await holdfast.lock('stock').acquire();
    const steps = ['release', 'guard'] as const;
    const results = await stage
      .client(undefined, holdfast)
      .transactAllSettled(steps, (tx, step) => tx[step](hold), byInput);
    return endingsOf(results)[1] === 'hold-ended';
  },
);

guarantee(
  'a lost response changes no result of a group commit',
  { without: 'batch-repeats-an-error' },
  async (lib) => {
    const stage = new TransactionStage(lib);
    const shop = stage.client(atFirstCommit((_, next) => next().then(() => lost)));
    const results = await stage.run(
      shop.transactAllSettled(
        [0, 1],
        (tx, input): unknown => (input ? count(tx) : sell(tx)),
        byInput,
      ),
    );
    expect(results[1]).toMatchObject({ value: { isReplay: false } });
    return endingsOf(results)[0] === 'sold out';
  },
);

guarantee(
  'a group commit that is aborted on its way runs its callbacks',
  { without: 'batch-abandoned-in-doubt' },
  async (lib) => {
    const stage = new TransactionStage(lib);
    const caller = new AbortController();
    const shop = stage.client(atFirstCommit((_, next) => next().finally(() => caller.abort())));
    const announced: number[] = [];
    const call = shop.transactAllSettled(
      [1, 2],
      (tx, input) => tx.onCommit(() => announced.push(input)),
      { ...byInput, signal: caller.signal },
    );
    await stage.run(Promise.allSettled([call]));
    return announced.join() === '1,2';
  },
);

test('slow functions get between the writes of a rival', async () => {
  const { stage, shop } = setUp();
  const rival = stage.client();
  await rival.transact((tx) => tx.put('items', { ...STOCK, value: 20 }));
  const like = () => {
    void rival.transact((tx) => tx.update('items', STOCK, { add: { likes: 1 } }));
    stage.clock.startTimer(150, like);
  };
  like();
  const slowly = (tx: Transaction) => sell(tx).then(() => sleep(stage.clock, 20));
  await stage.run(shop.transactAllSettled(range(20), slowly, byInput), 5_000);
  expect(stage.storedValue('stock')).toBe('0');
});

guarantee(
  "an input is committed before a later one's conflicts end the call",
  { without: 'batch-shares-its-attempts' },
  async (lib) => {
    const stage = new TransactionStage(lib);
    const shop = stage.client(async (call, next) =>
      call.operation === 'transactWrite' && JSON.stringify(call.request).includes('busy')
        ? busyWith(call)
        : next(),
    );
    const put = (tx: Transaction, id: string) => tx.put('items', { id, value: 1 });
    const call = shop.transactAllSettled(['free', 'busy'], put, { ...byInput, maxAttempts: 3 });
    await expect(stage.run(call)).rejects.toMatchObject({ code: 'transaction-conflict' });
    return stage.storedValue('free') === '1';
  },
);
