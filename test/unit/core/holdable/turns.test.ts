/** Who is served when callers of several processes wait. `bench/fair-waits.ts` has the figures. */
import { describe, expect, test } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Hold } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';

async function openStage(library: Library) {
  const stage = new Stage(library, { memory: ['pk', 'sk'], items: ['id'] });
  const [server, job] = await stage.processes('server', 'job');
  const wait = (ms: number) => sleep(stage.clock, ms);
  const guarded = (ms: number) => (hold: Pick<Hold, 'guard'>) => {
    hold.guard();
    return wait(ms);
  };
  return { stage, server, job, wait, guarded, now: () => stage.clock.monotonicMs() };
}

const times = <Result>(length: number, call: () => Result) => Array.from({ length }, call);

guarantee(
  'callers are served before a process that has asked later, and after one that has asked earlier',
  { without: { 'turn-never-continued': 'servesEarlier', 'turn-serves-newcomers': 'endsThen' } },
  async (library) => {
    const { stage, server, job, guarded } = await openStage(library);
    const order: string[] = [];
    const use = ({ holdfast }: typeof job, name: string) =>
      holdfast.lock('it').using((hold) => guarded(100)(hold).then(() => order.push(name)));
    const calls = times(4, () => use(server, 'a'));
    await stage.advance(50);
    calls.push(use(job, 'b'));
    await stage.advance(50);
    await stage.run(Promise.all([...calls, use(server, 'c')]));
    return {
      servesEarlier: order.join('').startsWith('aaaa'),
      endsThen: order.indexOf('b') < order.indexOf('c'),
    };
  },
);

test('guarded callers of a turn cost one write each, and get growing tokens', async () => {
  const { stage, server, guarded } = await openStage(await loadLibrary());
  const use = () => server.holdfast.lock('it').using((it) => guarded(10)(it).then(() => it.token));
  const tokens = await stage.run(Promise.all(times(5, use)));
  expect(stage.ledger.names()).toEqual([...times(5, () => 'taken'), 'released']);
  expect([...new Set(tokens)]).toEqual(tokens.toSorted());
});

describe('a burst', () => {
  /** Returns the wait of a job that asks during the first turn of a burst. */
  async function waitBeside(library: Library, holdMs: number, callers: number, laterMs?: number) {
    const { stage, server, job, wait, now } = await openStage(library);
    const first = await stage.run(job.holdfast.lock('it').acquire());
    const use = () => void server.holdfast.lock('it').using(() => wait(holdMs));
    times(callers, use);
    await stage.advance(laterMs ?? 50);
    if (laterMs !== undefined) use();
    await stage.run(first.release());
    await stage.until(() => stage.ledger.arrivals.some(isTakeOfServer));
    const startMs = now();
    return (await stage.run(job.holdfast.lock('it').using(now))) - startMs;
  }

  const isTakeOfServer = ({ from, name, outcome }: Stage['ledger']['arrivals'][number]) =>
    from === 'server' && name === 'taken' && outcome === 'applied';

  guarantee('is served for two seconds', { without: 'turn-without-a-limit' }, async (library) => {
    return (await waitBeside(library, 20, 300, 1_500)) < 2_500;
  });

  test('gets no more time because another caller of its process has come much later', async () => {
    expect(await waitBeside(await loadLibrary(), 20, 500, 8_000)).toBeLessThan(2_500);
  });

  guarantee(
    'gets no more time through the last grant of its turn',
    { without: 'turn-ends-with-a-young-grant' },
    async (library) => (await waitBeside(library, 230, 30, 1_500)) < 2_700,
  );
});

guarantee(
  'a backlog that has built up over a long wait is served in one turn',
  { without: 'turn-of-two-seconds' },
  async (library) => {
    const { stage, server, job, wait } = await openStage(library);
    const first = await stage.run(job.holdfast.lock('it').acquire());
    let served = 0;
    for (let caller = 0; caller < 50; caller += 1) {
      void server.holdfast.lock('it').using(() => wait(100).then(() => (served += 1)));
      await stage.advance(200);
    }
    await stage.run(first.release());
    return (await stage.run(job.holdfast.lock('it').using(() => served))) === 50;
  },
);

describe('readers beside a writer in a loop', () => {
  async function play(library: Library, readMs: number, everyMs: number) {
    const { stage, server, job, wait, now } = await openStage(library);
    const { read } = library.readWriteLock(server.holdfast, 'it');
    const { write } = library.readWriteLock(job.holdfast, 'it');
    const seen = { reading: 0, mostReading: 0, writes: 0 };
    const work = async () => {
      seen.reading += 1;
      seen.mostReading = Math.max(seen.mostReading, seen.reading);
      await wait(readMs);
      seen.reading -= 1;
    };
    const endMs = now() + 8_000;
    const loop = async () => {
      for (; now() < endMs; seen.writes += 1) await write.using(() => wait(500));
    };
    void loop();
    while (now() < endMs) await stage.advance(everyMs).then(() => void read.using(work));
    return seen;
  }

  guarantee('read side by side', { without: 'turn-takes-nothing-ahead' }, async (library) => {
    return (await play(library, 300, 100)).mostReading >= 5;
  });

  guarantee('let the writer in', { without: 'passing-begins-a-turn' }, async (library) => {
    return (await play(library, 300, 8)).writes >= 3;
  });
});

guarantee(
  'a release with the commit does not end the turn',
  { without: 'commit-ends-the-turn' },
  async (library) => {
    const { stage, server, job } = await openStage(library);
    const bank = library.transactions(server.holdfast, { tables: { items: ['id'] } });
    let booked = 0;
    const book = async () => {
      const hold = await server.holdfast.lock('it').acquire();
      await bank.transact((tx) => {
        tx.put('items', { id: `${hold.token}` });
        tx.release(hold);
      });
      booked += 1;
    };
    const calls = times(6, book);
    await stage.advance(12);
    const [seen] = await stage.run(
      Promise.all([job.holdfast.lock('it').using(() => booked), ...calls]),
    );
    return seen === 6;
  },
);

describe('a write that passes the units on', () => {
  async function passOn(library: Library) {
    const opened = await openStage(library);
    const { stage, server } = opened;
    const lock = server.holdfast.lock('it');
    const [first, next] = [lock.acquire(), lock.acquire()];
    const hold = await stage.run(first);
    hold.guard();
    return { ...opened, hold, next };
  }

  guarantee(
    'leaves no entry behind if its response is lost',
    { without: 'passed-entry-left-behind' },
    async (library) => {
      const { stage, server, hold, next, now } = await passOn(library);
      server.next('taken', { kind: 'lose-answer' });
      const startMs = now();
      void hold.release();
      await stage.run(next);
      return now() - startMs < 8_000;
    },
  );

  guarantee(
    'gives no caller a lease that a slow response has shortened',
    { without: 'short-lease-passed-on' },
    async (library) => {
      const { stage, server, hold, next } = await passOn(library);
      void hold.release();
      await stage.advance(1);
      server.clock.pause();
      await stage.advance(5_000);
      server.clock.resume('answers-first');
      return (await stage.run(next)).remainingMs() > 13_000;
    },
  );

  test("is refused after an operator's end, which the release reports", async () => {
    const { stage, job, hold, next } = await passOn(await loadLibrary());
    const lock = job.holdfast.lock('it');
    const { holders } = await stage.run(lock.explain());
    await stage.run(lock.end(holders[0]?.id as string, { immediate: true }));
    const rival = await stage.run(lock.acquire());
    expect(await stage.run(hold.release())).toEqual({ outcome: 'lost' });
    await stage.advance(1_000);
    expect((await stage.run(lock.explain())).holders).toMatchObject([{ label: 'job' }]);
    await stage.run(Promise.all([rival.release(), next]));
  });
});

test('ownPlace is refused by its name, before any request', async () => {
  const { stage, server } = await openStage(await loadLibrary());
  const call = server.holdfast.lock('it').using(() => {}, { ownPlace: true } as never);
  const refusal = { code: 'invalid-argument', message: expect.stringContaining('ownPlace') };
  await expect(stage.run(call)).rejects.toMatchObject(refusal);
  expect(stage.ledger.arrivals).toEqual([]);
});
