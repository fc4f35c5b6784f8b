import { describe, expect, test, vi } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { endingOf, TransactionStage } from '../../../support/features/transactions.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

/** A shop whose requests take 10 ms, with the item `a` and the name `taken`. */
async function open(library?: Library) {
  const stage = new TransactionStage(library);
  const { holdfast } = stage.process('shop');
  const shop = stage.library.transactions(holdfast, { tables: { items: ['id'] } });
  const users = stage.library.names(holdfast, 'users');
  await stage.run(users.claim('taken', { owner: 'other' }));
  await stage.run(shop.transact((tx) => tx.put('items', { id: 'a', value: 1 })));
  /** Writes the item `b` after `body`. Returns the error's code, or 'committed'. */
  const run = async (body: (tx: Transaction) => unknown) => {
    const work = shop.transact(async (tx) => {
      await body(tx);
      tx.put('items', { id: 'b', value: 2 });
    });
    const ending = await stage.run(endingOf(work.then(() => 'committed')));
    expect(stage.storedValue('b')).toBe(ending === 'committed' ? '2' : undefined);
    return ending;
  };
  return { stage, holdfast, shop, users, run, pause: () => sleep(stage.clock, 100) };
}

/** Runs `work` as in a program without a listener, where an unhandled rejection is fatal. */
async function withoutListeners<Result>(work: () => Promise<Result>) {
  const rejections = process.listeners('unhandledRejection');
  const exceptions = process.listeners('uncaughtException');
  const fatal: unknown[] = [];
  const note = (error: Error) => fatal.push(error.message);
  process.removeAllListeners('unhandledRejection').removeAllListeners('uncaughtException');
  process.on('uncaughtException', note);
  try {
    const result = await work();
    await new Promise(setImmediate);
    await new Promise(setImmediate);
    return { result, fatal, listeners: process.listenerCount('unhandledRejection') };
  } finally {
    process.off('uncaughtException', note);
    for (const listener of rejections) process.on('unhandledRejection', listener);
    for (const listener of exceptions) process.on('uncaughtException', listener);
  }
}

const owner = { owner: 'me' };

guarantee(
  'a claim without await is part of the commit',
  { without: 'transaction-leaves-calls-behind' },
  async (library) => {
    const { stage, users, run } = await open(library);
    await run((tx) => void tx.claim(users, 'Zoe', owner));
    return (await stage.run(users.resolve('Zoe')))?.owner === 'me';
  },
);

guarantee(
  'a claim without await that fails ends the transaction',
  { without: 'transaction-overlooks-failed-call' },
  async (library) => {
    const { users, run } = await open(library);
    return (await run((tx) => void tx.claim(users, 'taken', owner))) === 'name-taken';
  },
);

guarantee(
  'a callback without await that throws at once ends the transaction',
  { without: 'transaction-overlooks-failed-callback' },
  async (library) => {
    const { run } = await open(library);
    const order = (tx: Transaction) => async (id: string) => {
      if (id === 'd') throw new Error('sold out');
      tx.put('items', { id });
    };
    const { result } = await withoutListeners(() => run((tx) => ['c', 'd'].forEach(order(tx))));
    return result === 'sold out';
  },
);

describe('calls that the function does not await', () => {
  test('commit with the calls that they start, also after many other awaits', async () => {
    const { stage, run } = await open();
    const copy = (tx: Transaction) => async (id: string) => {
      const item = await tx.get('items', { id: 'a' });
      for (let count = 0; count < 1_000; count += 1) await undefined;
      await tx.get('items', { id });
      tx.put('items', { ...item, id });
    };
    expect(await run((tx) => ['c', 'd'].forEach(copy(tx)))).toBe('committed');
    expect([stage.storedValue('c'), stage.storedValue('d')]).toEqual(['1', '1']);
  });

  test('take effect in the order in which they were made', async () => {
    const { stage, users, run } = await open();
    const ending = await run((tx) => {
      void tx.check('items', { id: 'a' }, (item) => item?.value === 1);
      tx.update('items', { id: 'a' }, { set: { value: 5 } });
      void tx.insert('items', { id: 'c', value: 1 });
      tx.update('items', { id: 'c' }, { set: { value: 6 } });
      void tx.releaseName(users, 'taken', { owner: 'other' });
      void tx.claim(users, 'taken', owner);
    });
    expect([ending, stage.storedValue('a'), stage.storedValue('c')]).toEqual([
      'committed',
      '5',
      '6',
    ]);
    expect((await stage.run(users.resolve('taken')))?.owner).toBe('me');
  });

  type Shop = Awaited<ReturnType<typeof open>>;
  const claim = (tx: Transaction, { users }: Shop) => tx.claim(users, 'taken', owner);
  const inCallback = (callback: () => Promise<unknown>) => void callback();
  const programs: Record<string, [string, (tx: Transaction, shop: Shop) => unknown]> = {
    'a false check': ['check-failed', (tx) => void tx.check('items', { id: 'a' }, () => false)],
    'an insert of an item that exists': [
      'check-failed',
      (tx) => void tx.insert('items', { id: 'a' }),
    ],
    'a caught failure after the return': [
      'name-taken',
      (tx, shop) => void claim(tx, shop).catch(() => undefined),
    ],
    'an early failure without a handler': [
      'name-taken',
      (tx, shop) => [claim(tx, shop), shop.pause()][1],
    ],
    'an early failure behind then()': [
      'name-taken',
      (tx, shop) => [claim(tx, shop).then(() => 1), shop.pause()][1],
    ],
    'an early failure that is caught': [
      'committed',
      (tx, shop) => claim(tx, shop).then(String).catch(String),
    ],
    'an early failure that is caught later': [
      'committed',
      async (tx, shop) => {
        const claimed = claim(tx, shop);
        await shop.pause();
        await claimed.catch(String);
      },
    ],
    'a late failure in a callback': [
      'name-taken',
      (tx, shop) => inCallback(async () => await claim(tx, shop)),
    ],
    'an early failure in a callback': [
      'name-taken',
      (tx, shop) => [inCallback(async () => await claim(tx, shop)), shop.pause()][1],
    ],
    'an invalid write in a callback': [
      'invalid-argument',
      (tx) => inCallback(async () => tx.put('other', (await tx.get('items', { id: 'a' })) ?? {})),
    ],
    'a failed read in a callback': [
      'invalid-argument',
      (tx) => inCallback(async () => tx.put('items', (await tx.get('other', {})) ?? {})),
    ],
    'a failed read that is caught': ['committed', (tx) => void tx.get('other', {}).catch(String)],
    'a read that nobody needs': ['committed', (tx) => void tx.get('items', { id: 'a' })],
    'an error of then()': [
      'sold out',
      (tx) => void tx.get('items', { id: 'a' }).then(() => Promise.reject(new Error('sold out'))),
    ],
    'a throw in a callback': [
      'sold out',
      (tx) =>
        inCallback(async () => {
          if (await tx.get('items', { id: 'a' })) throw new Error('sold out');
        }),
    ],
    'a throw in a callback that has made no call': [
      'sold out',
      () => inCallback(() => Promise.reject(new Error('sold out'))),
    ],
    'a throw in a callback, long before the return': [
      'sold out',
      (tx, shop) => {
        inCallback(async () => {
          if (await tx.get('items', { id: 'a' })) throw new Error('sold out');
        });
        return shop.pause();
      },
    ],
    'a rejection that the function catches later': [
      'committed',
      async (_, shop) => {
        const price = Promise.reject(new Error('no price'));
        await shop.pause();
        await price.catch(String);
      },
    ],
    'a throw beside a callback': [
      'sold out',
      (tx) => {
        inCallback(async () => tx.put('items', (await tx.get('items', { id: 'a' })) ?? {}));
        throw new Error('sold out');
      },
    ],
  };

  test.each(Object.entries(programs))('decide the result: %s', async (_, [result, program]) => {
    const shop = await open();
    const ending = await withoutListeners(() => shop.run((tx) => program(tx, shop)));
    expect(ending).toEqual({ result, fatal: [], listeners: 0 });
  });

  test('leave the unhandled rejections of other code fatal', async () => {
    const shop = await open();
    const { promise, reject } = Promise.withResolvers();
    void promise.then(String);
    const program = async (tx: Transaction) => {
      await claim(tx, shop).catch(String);
      reject(new Error('unrelated'));
    };
    expect((await withoutListeners(() => shop.run(program))).fatal).toEqual(['unrelated']);
  });

  test('throw if they come after the commit', async () => {
    const { shop, stage } = await open();
    const { value } = await stage.run(shop.transact((tx) => ({ tx })));
    expect(() => value.tx.put('items', { id: 'c' })).toThrow('has returned already');
    await expect(value.tx.get('items', { id: 'a' })).rejects.toThrow('has returned already');
  });
});

guarantee(
  'a transaction commits although its signal is that of the hold which it releases',
  { without: 'transaction-aborted-by-own-release' },
  async (library) => {
    const { stage, holdfast, shop } = await open(library);
    const hold = await stage.run(holdfast.lock('album').acquire());
    const body = (tx: Transaction) => {
      tx.put('items', { id: 'b', value: 2 });
      tx.release(hold);
    };
    await stage.run(endingOf(shop.transact(body, { signal: AbortSignal.any([hold.signal]) })));
    return stage.storedValue('b') === '2';
  },
);

guarantee(
  'a transaction that is aborted releases its hold only when its function has ended',
  { without: { 'transaction-releases-under-its-function': 'isHeldMeanwhile' } },
  async (library) => {
    const { stage, holdfast, shop } = await open(library);
    const lock = holdfast.lock('album');
    const hold = await stage.run(lock.acquire());
    const body = (tx: Transaction) => {
      tx.release(hold);
      return sleep(stage.clock, 1_000);
    };
    const ending = endingOf(shop.transact(body, { timeoutMs: 100 }));
    expect(await stage.run(ending)).toBe('transaction-timeout');
    const during = (await stage.run(lock.explain())).holders.length;
    await stage.advance(1_000);
    return {
      isHeldMeanwhile: during === 1,
      isReleasedAfterwards: (await stage.run(lock.explain())).holders.length === 0,
    };
  },
);

test('close() ends although a callback of a commit awaits it', async () => {
  const { stage, holdfast, run } = await open();
  expect(await run((tx) => tx.onCommit(() => holdfast.close()))).toBe('committed');
  expect(await stage.run(holdfast.close())).toEqual({ unreleased: [] });
});

guarantee(
  'a callback that outlives its handler commits its transaction, and is not repeated',
  { without: 'transaction-of-a-callback-ends-with-the-handler' },
  async (library) => {
    const { stage, holdfast, shop, pause } = await open(library);
    let charges = 0;
    const charge = async () => {
      charges += 1;
      await sleep(stage.clock, 500);
      await shop.transact((tx) => tx.put('items', { id: 'b', value: charges }));
    };
    const order = () => library.once(holdfast, 'order', charge);
    const fail = () => pause().then(() => Promise.reject(new Error('bad record')));
    const handler = holdfast.handler(() => Promise.all([order(), fail()]));
    await stage.run(endingOf(handler({}, { getRemainingTimeInMillis: () => 3_000 })));
    await stage.run(order());
    return stage.storedValue('b') === '1';
  },
);

test.each([
  [true, 'committed'],
  [false, 'check-failed'],
])('a check waits for an async condition that is %s', async (isTrue, ending) => {
  const { run, pause } = await open();
  const condition = () => pause().then(() => isTrue);
  expect(await run((tx) => tx.check('items', { id: 'a' }, condition))).toBe(ending);
  expect(await run((tx) => void tx.check('items', { id: 'a' }, condition))).toBe(ending);
});

describe('a warning', () => {
  // Each message is emitted once in a process, and the tests above may have caused these.
  async function openAnew() {
    vi.resetModules();
    return {
      ...(await open(await import('../../../mutation/surface.ts'))),
      warnings: captureWarnings(),
    };
  }

  test('tells of a call that a lost race has kept out of the commit', async () => {
    const { stage, run, pause, warnings } = await openAnew();
    const late = (tx: Transaction) => pause().then(() => tx.delete('items', { id: 'a' }));
    await run((tx) => Promise.all([late(tx), Promise.reject(new Error('nothing is committed'))]));
    await stage.advance(200);
    expect(warnings).toEqual([]);
    await run((tx) => Promise.race([late(tx), sleep(stage.clock, 10)]));
    await stage.advance(200);
    expect(warnings).toEqual([expect.stringContaining('a commit lacks a call')]);
  });
});
