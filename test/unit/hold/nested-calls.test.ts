import { expect, test } from 'vitest';
import type { Hold, Holdfast } from '../../../lib/index.ts';
import { sleep } from '../../../lib/util/clock.ts';
import { createDeferred } from '../../../lib/util/deferred.ts';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage.ts';
import { captureWarnings } from '../../support/warnings.ts';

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

const fail = () => Promise.reject(new Error('no'));

/** Ways in which a function ends before its call has begun, and how long that call then works. */
const WAYS: Record<string, readonly [(call: Promise<unknown>) => unknown, number]> = {
  'a sibling throws at once': [(call) => Promise.all([call, fail()]), 5_000],
  'an await is forgotten': [() => undefined, 500],
};

function openStage(library: Library) {
  const stage = new Stage(library, { items: ['id'] });
  return { stage, a: stage.process('a').holdfast, b: stage.process('b').holdfast };
}

for (const [name, call] of Object.entries(CALLS)) {
  for (const [title, [way, workMs]] of Object.entries(WAYS)) {
    guarantee(
      `a lock stays under a nested call with ${name}, if ${title}`,
      { without: 'nested-call-outlives-the-lock' },
      async (library) => {
        const { stage, a, b } = openStage(library);
        let balance = 0;
        const deposit = async () => {
          const before = balance;
          await sleep(stage.clock, workMs);
          balance = before + 1;
        };
        const first = a.lock('account').using(() => way(call(library, a, deposit)));
        const ended = first.catch(String);
        await stage.advance(100);
        await stage.run(Promise.all([b.lock('account').using(deposit), ended]));
        await stage.advance(workMs);
        return balance === 2;
      },
    );
  }

  guarantee(
    `a call with ${name} that was left behind can take the lock around it`,
    { without: 'nested-call-keeps-what-it-asks-for' },
    async (library) => {
      const { stage, a } = openStage(library);
      captureWarnings();
      const lock = a.lock('account');
      let hasRun = false;
      const again = () => lock.using(() => (hasRun = true));
      const { later } = await stage.run(
        lock.using(() => ({ later: call(library, a, again).catch(String) })),
      );
      await stage.run(later);
      return hasRun && stage.clock.monotonicMs() < 500;
    },
  );
}

guarantee(
  'a task that starts its successors does not keep their permit',
  { without: 'successor-keeps-the-permit' },
  async (library) => {
    captureWarnings();
    const { stage, a } = openStage(library);
    const crawlers = library.semaphore(a, 'crawlers', { permits: 2 });
    let pages = 0;
    const crawl = (depth: number): Promise<void> =>
      crawlers.using(async () => {
        await sleep(stage.clock, 10);
        pages += 1;
        if (depth < 3) for (const _ of [1, 2]) void crawl(depth + 1).catch(String);
      });
    void crawl(1);
    await stage.advance(900);
    return pages === 7;
  },
);

guarantee(
  'a worker that is started under a lock keeps it for a second, with a warning',
  { without: 'background-call-keeps-the-lock' },
  async (library) => {
    const warnings = captureWarnings();
    const { stage, a, b } = openStage(library);
    const work = () => a.lock('worker').using(() => sleep(stage.clock, 60_000));
    await stage.run(a.lock('setup').using(() => void work()));
    await stage.run(b.lock('setup').using(() => undefined));
    const isWarned = warnings.some((each) => each.includes("lock 'worker': a function has ended"));
    return stage.clock.monotonicMs() < 1_200 && isWarned;
  },
);

test('a function that has released its hold leaves a call behind at once', async () => {
  const warnings = captureWarnings();
  const { stage, a } = openStage(await loadLibrary());
  const next = () => a.lock('next').using(() => sleep(stage.clock, 5_000));
  await stage.run(a.lock('first').using((hold) => Promise.race([next(), hold.release()])));
  expect(stage.clock.monotonicMs()).toBeLessThan(100);
  await stage.advance(6_000);
  expect(warnings).toEqual([]);
});

guarantee(
  'the retry of a failed job starts after the calls of its first run',
  { without: 'failed-job-counts-as-returned' },
  async (library) => {
    captureWarnings();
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
    const first = read.using(() => Promise.race([start(), sleep(stage.clock, 100)]));
    await stage.advance(500);
    const change = library.readWriteLock(b, 'prices').write.using(() => (price += 1));
    const [isConsistent] = await stage.run(Promise.all([...reporting, first, change]));
    return isConsistent === true;
  },
);

test('two calls that were left behind can both take the lock around them', async () => {
  captureWarnings();
  const { stage, a } = openStage(await loadLibrary());
  const lock = a.lock('account');
  const later = (name: string) => a.lock(name).using(() => lock.using(() => name));
  const { calls } = await stage.run(lock.using(() => ({ calls: ['x', 'y'].map(later) })));
  expect(await stage.run(Promise.all(calls))).toEqual(['x', 'y']);
});

guarantee(
  'in a chain of calls that start each other, each waits only for the next function',
  { without: 'chain-waits-for-its-end' },
  async (library) => {
    captureWarnings();
    const { stage, a } = openStage(library);
    const fetchPage = (page: number): Promise<void> =>
      a.lock(`page/${page}`).using(async () => {
        await sleep(stage.clock, 10);
        if (page < 30) void fetchPage(page + 1);
      });
    await stage.run(fetchPage(1));
    const tookMs = stage.clock.monotonicMs();
    await stage.advance(3_000);
    return tookMs < 200;
  },
);

test('a once() in the background does not keep the lock for which its other caller waits', async () => {
  captureWarnings();
  const library = await loadLibrary();
  const { stage, a, b } = openStage(library);
  const work = () => sleep(stage.clock, 300).then(() => b.lock('it').using(() => 'done'));
  const running = library.once(b, 'setup', work);
  await stage.advance(100);
  await stage.run(a.lock('it').using(() => void library.once(a, 'setup', () => 'again')));
  await stage.run(running);
  expect(stage.clock.monotonicMs()).toBeLessThan(2_000);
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

guarantee(
  'a lock stays for a moment under the second term of a leader',
  { without: 'second-term-left-behind' },
  async (library) => {
    const { stage, a, b } = openStage(library);
    let terms = 0;
    let hasEnded = false;
    const secondTerm = createDeferred<void>();
    const serve = async (leadership: Hold) => {
      if (++terms === 1) throw await leadership.whenEnded();
      secondTerm.resolve();
      await sleep(stage.clock, 500);
      hasEnded = true;
    };
    const run = () => Promise.race([a.election('chief').lead('a', serve), secondTerm.promise]);
    const first = a.lock('account').using(run);
    await stage.advance(200);
    const { holders } = await stage.run(b.election('chief').explain());
    await stage.run(b.election('chief').end(`${holders[0]?.id}`));
    await stage.run(first);
    return hasEnded;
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
  expect(heldAtEnd).toBe(2);
});
