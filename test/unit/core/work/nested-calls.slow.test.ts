import { expect, test } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Hold, Holdfast } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

type Call = (
  library: Library,
  holdfast: Holdfast,
  work: () => Promise<unknown>,
) => Promise<unknown>;

const CALLS = {
  'a lock': (_, holdfast, work) => holdfast.lock('ledger').using(work),
  'several locks': (library, holdfast, work) => library.locks(holdfast, ['x', 'y']).using(work),
  shards: (library, holdfast, work) =>
    library.semaphore(holdfast, 'pool', { permits: 4, shards: 2 }).using(work),
  'a slot': (library, holdfast, work) =>
    library.slots(holdfast, 'workers', { size: 2 }).using(work),
  'lead()': (_, holdfast, work) => holdfast.election('chief').lead('me', work),
  'a quota': (library, holdfast, work) =>
    library.quota(holdfast, 'api', { limit: 10, perMs: 1_000 }).use(1, work),
  'once()': (library, holdfast, work) => library.once(holdfast, 'deposit', work),
  onCommit: (library, holdfast, work) =>
    library.transactions(holdfast, { tables: { items: ['id'] } }).transact((tx) => {
      tx.put('items', { id: 'receipt' });
      tx.onCommit(work);
    }),
} satisfies Record<string, Call>;

const fail = (): Promise<void> => Promise.reject(new Error('no'));

function openStage(library: Library) {
  const stage = new Stage(library, { items: ['id'] });
  return { stage, a: stage.process('a').holdfast, b: stage.process('b').holdfast };
}

for (const [name, call] of Object.entries(CALLS)) {
  guarantee(
    `after a throw, using rejects at once, and its lock stays under a call with ${name}`,
    {
      without: {
        'nested-call-outlives-the-lock': 'losesNoDeposit',
        'throw-waits-for-its-calls': 'rejectsAtOnce',
      },
    },
    async (library) => {
      const { stage, a, b } = openStage(library);
      let balance = 0;
      const deposit = async () => {
        const before = balance;
        await sleep(stage.clock, 5_000);
        balance = before + 1;
      };
      const branches = () => Promise.all([call(library, a, deposit), fail()]);
      await stage.run(a.lock('account').using(branches).catch(String));
      const rejectedMs = stage.clock.monotonicMs();
      await stage.run(b.lock('account').using(deposit));
      await stage.advance(5_000);
      return { losesNoDeposit: balance === 2, rejectsAtOnce: rejectedMs < 100 };
    },
  );

  guarantee(
    `after a throw, a call with ${name} can take the lock around it`,
    { without: { 'nested-call-keeps-what-it-asks-for': 'doesNotWait' } },
    async (library) => {
      const { stage, a } = openStage(library);
      const lock = a.lock('account');
      let hasRun = false;
      const again = () => lock.using(() => (hasRun = true));
      const later: Promise<unknown>[] = [];
      const branches = () => {
        later.push(call(library, a, again).catch(String));
        return fail();
      };
      await stage.run(lock.using(branches).catch(String));
      await stage.run(Promise.all(later));
      return { takesLock: hasRun, doesNotWait: stage.clock.monotonicMs() < 500 };
    },
  );
}

/** The calls whose function decides how long a lock lasts. Each takes what `b` then asks for. */
const OUTER = {
  using: (_, holdfast, work) => holdfast.lock('account').using(work),
  'several locks': (library, holdfast, work) => library.locks(holdfast, ['p', 'q']).using(work),
  lead: (_, holdfast, work) => holdfast.election('boss').lead('me', work),
  once: (library, holdfast, work) => library.once(holdfast, 'order', work, { keepMs: 0 }),
} satisfies Record<string, Call>;

const { onCommit: _, ...BACKGROUND } = CALLS;

for (const [outerName, outer] of Object.entries(OUTER)) {
  for (const [name, call] of Object.entries(BACKGROUND)) {
    guarantee(
      `${outerName} ends when its function returns, although a call with ${name} goes on`,
      { without: { 'background-call-keeps-the-lock': 'endsAtOnce' } },
      async (library) => {
        const warnings = captureWarnings();
        const { stage, a, b } = openStage(library);
        const start = async () => {
          void call(library, a, () => sleep(stage.clock, 60_000));
          await sleep(stage.clock, 200);
        };
        await stage.run(outer(library, a, start));
        await stage.run(outer(library, b, async () => undefined));
        const tookMs = stage.clock.monotonicMs();
        await stage.advance(70_000);
        return { endsAtOnce: tookMs < 400, warnsOfNothing: warnings.length === 0 };
      },
    );
  }
}

/** Starts a transaction that takes 3 seconds, and sets `isCommitted`. */
function slowTransaction(library: Library, stage: Stage, holdfast: Holdfast) {
  const state = { isCommitted: false };
  const start = async () => {
    await library.transactions(holdfast, { tables: { items: ['id'] } }).transact(async (tx) => {
      await sleep(stage.clock, 3_000);
      tx.put('items', { id: 'receipt' });
    });
    state.isCommitted = true;
  };
  return { state, start };
}

const STARTERS: Record<string, (a: Holdfast, start: () => Promise<void>) => unknown> = {
  'it has started': (_, start) => void start(),
  'an inner function has started before it threw': (a, start) =>
    a
      .lock('inner')
      .using(() => Promise.all([start(), fail()]))
      .catch(String),
};

for (const [title, starter] of Object.entries(STARTERS)) {
  guarantee(
    `a function that returns keeps its lock for a transaction that ${title}`,
    { without: 'transaction-outlives-the-lock' },
    async (library) => {
      const { stage, a, b } = openStage(library);
      const { state, start } = slowTransaction(library, stage, a);
      const first = a.lock('account').using(() => starter(a, start));
      await stage.advance(200);
      const second = b.lock('account').using(() => state.isCommitted);
      const [isLater] = await stage.run(Promise.all([second, first]));
      await stage.advance(4_000);
      return isLater;
    },
  );
}

guarantee(
  'the transaction of a background job does not keep the lock of its starter',
  { without: { 'background-transaction-keeps-the-lock': 'endsAtOnce' } },
  async (library) => {
    const { stage, a } = openStage(library);
    const { state, start } = slowTransaction(library, stage, a);
    const request = async () => {
      void a.lock('job').using(start);
      await sleep(stage.clock, 200);
    };
    await stage.run(a.lock('account').using(request));
    const tookMs = stage.clock.monotonicMs();
    await stage.advance(4_000);
    return { endsAtOnce: tookMs < 400, jobCommits: state.isCommitted };
  },
);

test('after a throw, the signal aborts, and the lock stays for closeTimeoutMs and a lease', async () => {
  const warnings = captureWarnings();
  const { stage, a, b } = openStage(await loadLibrary());
  const signals: AbortSignal[] = [];
  const branches = ({ signal }: Hold) => {
    signals.push(signal);
    return Promise.all([a.lock('endless').using(() => sleep(stage.clock, 600_000)), fail()]);
  };
  await expect(stage.run(a.lock('album').using(branches))).rejects.toThrow('no');
  expect(signals[0]?.reason).toMatchObject({ code: 'closed' });
  await stage.run(b.lock('album').acquire());
  expect(stage.clock.monotonicMs()).toBeGreaterThan(10_000);
  expect(stage.clock.monotonicMs()).toBeLessThan(10_000 + 20_000);
  expect(warnings).toEqual([expect.stringContaining('no longer renewed')]);
});

test('an error passes through nested calls without delay', async () => {
  const library = await loadLibrary();
  const { stage, a, b } = openStage(library);
  const ledger = await stage.run(b.lock('ledger').acquire());
  const book = () =>
    Promise.race([a.lock('ledger').using(() => {}), sleep(stage.clock, 2_000).then(fail)]);
  const transfer = () => a.lock('x').using(() => a.lock('y').using(book));
  await expect(stage.run(library.once(a, 'transfer', transfer))).rejects.toThrow('no');
  expect(stage.clock.monotonicMs()).toBeLessThan(2_200);
  expect((await stage.run(b.lock('x').tryAcquire())).acquired).toBe(false);
  await stage.run(ledger.release());
  await stage.run(b.lock('x').acquire({ timeoutMs: 1_000 }));
});

guarantee(
  'without the wrapper, a call that throws in Lambda waits for its calls',
  { without: 'throw-freezes-its-calls' },
  async (library) => {
    const stage = new Stage(library);
    const { holdfast } = stage.process('a', { mode: 'lambda' });
    holdfast.beginInvocation({ getRemainingTimeInMillis: () => 60_000 });
    let hasEnded = false;
    const work = () => sleep(stage.clock, 3_000).then(() => (hasEnded = true));
    const branches = () => Promise.all([holdfast.lock('ledger').using(work), fail()]);
    await stage.run(holdfast.lock('account').using(branches).catch(String));
    return hasEnded;
  },
);

guarantee(
  'a task that starts its successors and throws does not keep their permit',
  { without: 'successor-keeps-the-permit' },
  async (library) => {
    const { stage, a } = openStage(library);
    const crawlers = library.semaphore(a, 'crawlers', { permits: 2 });
    let pages = 0;
    const crawl = (depth: number): Promise<void> =>
      crawlers.using(async () => {
        await sleep(stage.clock, 10);
        pages += 1;
        if (depth < 3) for (const _ of [1, 2]) void crawl(depth + 1).catch(String);
        await fail();
      });
    void crawl(1).catch(String);
    await stage.advance(900);
    return pages === 7;
  },
);

guarantee(
  'the retry of a failed job starts after the calls of its first run',
  { without: 'failed-job-counts-as-returned' },
  async (library) => {
    const { stage, a, b } = openStage(library);
    let hasEnded = false;
    const work = () => sleep(stage.clock, 5_000).then(() => (hasEnded = true));
    const run = () => Promise.all([a.lock('ledger').using(work), fail()]);
    await stage.run(library.once(a, 'order', run).catch(String));
    return stage.run(library.once(b, 'order', () => hasEnded));
  },
);

test('asking for one of several locks under them throws, instead of waiting forever', async () => {
  const library = await loadLibrary();
  const { stage, a } = openStage(library);
  const call = library.locks(a, ['x', 'y']).using(() => a.lock('y').using(() => undefined));
  await expect(stage.run(call)).rejects.toMatchObject({ code: 'already-held' });
});

guarantee(
  'a read lock stays under a nested call that takes another one',
  { without: 'nested-request-frees-the-outer-hold' },
  async (library) => {
    const { stage, a, b } = openStage(library);
    const { read } = library.readWriteLock(a, 'prices');
    let price = 1;
    const report = async () => {
      await sleep(stage.clock, 200);
      const before = await read.using(() => price);
      await sleep(stage.clock, 2_000);
      return price === before;
    };
    const reporting: Promise<boolean>[] = [];
    const start = () => reporting[reporting.push(library.once(a, 'report', report)) - 1];
    const timeout = () => sleep(stage.clock, 100).then(fail);
    const first = read.using(() => Promise.race([start(), timeout()])).catch(String);
    await stage.advance(500);
    const change = library.readWriteLock(b, 'prices').write.using(() => (price += 1));
    const [isConsistent] = await stage.run(Promise.all([...reporting, first, change]));
    return isConsistent === true;
  },
);

test('two calls that were left behind can both take the lock around them', async () => {
  const { stage, a } = openStage(await loadLibrary());
  const lock = a.lock('account');
  const later = (name: string) => a.lock(name).using(() => lock.using(() => name));
  const { calls } = await stage.run(lock.using(() => ({ calls: ['x', 'y'].map(later) })));
  expect(await stage.run(Promise.all(calls))).toEqual(['x', 'y']);
});

test('a once() in the background does not keep the lock for which its other caller waits', async () => {
  const library = await loadLibrary();
  const { stage, a, b } = openStage(library);
  const work = () => sleep(stage.clock, 300).then(() => b.lock('it').using(() => 'done'));
  const running = library.once(b, 'setup', work);
  await stage.advance(100);
  await stage.run(a.lock('it').using(() => void library.once(a, 'setup', () => 'again')));
  await stage.run(running);
  expect(stage.clock.monotonicMs()).toBeLessThan(1_000);
  await stage.advance(1_000);
});

guarantee(
  'a lock stays under a reentrant call of another lock',
  { without: 'reentrant-call-outlives-other-locks' },
  async (library) => {
    const { stage, a, b } = openStage(library);
    let hasEnded = false;
    const work = () => sleep(stage.clock, 5_000).then(() => (hasEnded = true));
    const save = () => a.lock('account').using(work, { reentrant: true });
    const first = a
      .lock('account')
      .using(() => a.lock('ledger').using(() => Promise.all([save(), fail()])));
    const ended = first.catch(String);
    await stage.advance(200);
    const [isLater] = await stage.run(Promise.all([b.lock('ledger').using(() => hasEnded), ended]));
    return isLater;
  },
);

guarantee(
  'a lock stays under a reentrant call that another one has left running',
  { without: 'outer-call-releases-under-work' },
  async (library) => {
    const { stage, a, b } = openStage(library);
    let hasEnded = false;
    const work = () => sleep(stage.clock, 700).then(() => (hasEnded = true));
    const again = (body: () => unknown) => a.lock('account').using(body, { reentrant: true });
    const first = again(() => again(() => void again(work).catch(String)));
    await stage.advance(200);
    const [isLater] = await stage.run(
      Promise.all([b.lock('account').using(() => hasEnded), first]),
    );
    return isLater;
  },
);

guarantee(
  'a lock stays under the request of a balancer',
  { without: 'nested-call-outlives-the-lock' },
  async (library) => {
    const { stage, a, b } = openStage(library);
    await stage.run(library.group(b, 'servers').join({ address: 'b' }));
    const servers = library.group(a, 'servers');
    await stage.run(servers.follow());
    let hasEnded = false;
    const work = () => sleep(stage.clock, 5_000).then(() => (hasEnded = true));
    const run = () => Promise.all([servers.balancer().using(work), fail()]);
    await stage.run(a.lock('account').using(run).catch(String));
    return stage.run(b.lock('account').using(() => hasEnded));
  },
);

test('a slot stays under a call that takes a second one', async () => {
  const library = await loadLibrary();
  const { stage, a } = openStage(library);
  const shards = library.slots(a, 'shards', { size: 2 });
  let heldAtEnd = 0;
  const move = async () => {
    await sleep(stage.clock, 2_000);
    heldAtEnd = (await shards.holders()).length;
  };
  await stage.run(shards.using(() => Promise.all([shards.using(move), fail()])).catch(String));
  await stage.advance(3_000);
  expect(heldAtEnd).toBe(2);
});
