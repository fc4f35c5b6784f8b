import { expect, test } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';

function openStage(library: Library) {
  const stage = new Stage(library);
  const open = (label: string) => library.readWriteLock(stage.process(label).holdfast, 'album');
  return { stage, a: open('a'), b: open('b'), wait: (ms: number) => sleep(stage.clock, ms) };
}

for (const where of ['another process', 'the same process']) {
  guarantee(
    `a helper gets the read lock inside a read lock, while a writer of ${where} waits`,
    { without: 'nested-reader-waits-for-the-writer' },
    async (library) => {
      const { stage, a, b, wait } = openStage(library);
      const order: string[] = [];
      const helper = () => a.read.using(() => order.push('helper'), { timeoutMs: 2_000 });
      const reading = a.read.using(() => wait(500).then(helper)).catch(String);
      await stage.advance(100);
      const writer = where === 'another process' ? b : a;
      const writing = writer.write.using(() => order.push('writer'));
      await stage.advance(100);
      // The helper must not get stuck behind this reader, and the reader must not pass the writer.
      const later = a.read.using(() => order.push('later reader'));
      await stage.run(Promise.all([reading, writing, later]));
      return order[0] === 'helper';
    },
  );
}

guarantee(
  'the hold of a helper that has passed a writer goes to no other reader',
  { without: 'overtaking-grant-passed-on' },
  async (library) => {
    const { stage, a, b, wait } = openStage(library);
    const reading = a.read.using(async () => {
      await wait(500);
      await a.read.using(() => undefined);
      await wait(500);
      return hasRead;
    });
    let hasRead = false;
    await stage.advance(100);
    const writing = b.write.using(() => undefined);
    await stage.advance(100);
    const later = a.read.using(() => (hasRead = true));
    const [hasPassed] = await stage.run(Promise.all([reading, writing, later]));
    return !hasPassed;
  },
);

test('a helper that reads after a downgrade passes a waiting writer', async () => {
  const { stage, a, b, wait } = openStage(await loadLibrary());
  const first = a.write.using(async (writing) => {
    await using _reading = await writing.downgrade();
    await wait(500);
    return await a.read.using(() => 'read', { timeoutMs: 2_000 });
  });
  await stage.advance(100);
  const results = await stage.run(Promise.all([first, b.write.using(() => 'written')]));
  expect(results).toEqual(['read', 'written']);
});

test('a second permit passes only a waiter that needs the first one', async () => {
  const library = await loadLibrary();
  const stage = new Stage(library);
  const open = (label: string) =>
    library.semaphore(stage.process(label).holdfast, 'pool', { permits: 3 });
  const [a, b, c] = [open('a'), open('b'), open('c')];
  const nested = () =>
    a.using(async () => {
      await sleep(stage.clock, 500);
      return a.using(() => 'got it', { timeoutMs: 1_000 }).catch(({ code }) => code);
    });
  const beside = async (permits: number) => {
    const outcome = nested();
    await stage.advance(100);
    const waiting = b.using(() => undefined, { permits });
    return { outcome: await stage.run(outcome), waiting };
  };
  const all = await beside(3);
  expect(all.outcome).toBe('got it');
  await stage.run(all.waiting);
  // Two permits come free without those of `a`, so this waiter keeps its place.
  const other = await stage.run(c.acquire());
  const two = await beside(2);
  expect(two.outcome).toBe('acquire-timeout');
  await stage.run(Promise.all([other.release(), two.waiting]));
});

for (const conversion of ['downgrade', 'tryUpgrade']) {
  guarantee(
    `a function that throws after ${conversion}() leaves no hold`,
    { without: 'converted-hold-kept-after-a-throw' },
    async (library) => {
      const { stage, a, b } = openStage(library);
      const fail = () => Promise.reject(new Error('no'));
      const call =
        conversion === 'downgrade'
          ? a.write.using((hold) => hold.downgrade().then(fail))
          : a.read.using((hold) => hold.tryUpgrade().then(fail));
      await expect(stage.run(call)).rejects.toThrow('no');
      return (await stage.run(b.write.tryAcquire())).acquired;
    },
  );
}

test('a converted hold that a function returns stays with its caller', async () => {
  const { stage, a, b } = openStage(await loadLibrary());
  const reading = await stage.run(a.write.using((hold) => hold.downgrade()));
  expect((await stage.run(b.write.tryAcquire())).acquired).toBe(false);
  expect(await stage.run(reading.release())).toEqual({ outcome: 'released' });
});

guarantee(
  'readers that start each other in the background do not starve a writer',
  { without: 'overtaking-without-end' },
  async (library) => {
    const { stage, a, b, wait } = openStage(library);
    let isOver = false;
    const poll = (): Promise<void> =>
      a.read.using(async () => {
        await wait(1_000);
        if (!isOver) void poll();
        await wait(1_500);
      });
    void poll();
    await stage.advance(100);
    const writing = b.write.using(() => true, { timeoutMs: 15_000 });
    const ending = await stage.run(writing.catch(({ code }) => code));
    expect([true, 'acquire-timeout']).toContain(ending);
    isOver = true;
    await stage.advance(10_000);
    return ending === true;
  },
);

test('a background reader that has passed a writer gets the read lock for its own helper', async () => {
  const { stage, a, b, wait } = openStage(await loadLibrary());
  const job = () => a.read.using(() => wait(2_000).then(() => a.read.using(() => 'read')));
  const start = a.read.using(async () => {
    await wait(300);
    const running = job();
    await wait(500);
    return { running };
  });
  await stage.advance(100);
  const writing = b.write.using(() => 'written');
  const { running } = await stage.run(start);
  expect(await stage.run(Promise.all([running, writing]))).toEqual(['read', 'written']);
});

for (const [servers, requests] of [
  [2, 50],
  [16, 5],
] as const) {
  guarantee(
    `nested reads that find ${servers} servers' readers in all places end, and name reentrant`,
    { without: { 'readers-of-two-processes-deadlock': 'endsAll' } },
    async (library) => {
      const { stage, b, wait } = openStage(library);
      const ends: string[] = [];
      for (let server = 0; server < servers; server += 1) {
        const { read } = library.readWriteLock(stage.process(`web-${server}`).holdfast, 'album');
        const helper = () => read.using(() => 'read');
        for (let request = 0; request < requests; request += 1) {
          const reading = read.using(() => wait(5_000).then(helper));
          void reading.catch(String).then((end) => ends.push(end));
        }
      }
      await stage.advance(20_000);
      let hasWritten = false;
      void b.write.using(() => (hasWritten = true));
      await stage.advance(100_000);
      return {
        endsAll: ends.length === servers * requests,
        namesRemedy: ends.every((end) => end === 'read' || end.includes("'reentrant'")),
        hasWritten,
      };
    },
  );
}

test('a nested read waits for a place that other readers free within seconds', async () => {
  const { stage, a, b, wait } = openStage(await loadLibrary());
  const helper = () => a.read.using(() => 'read');
  const reading = a.read.using(() => wait(3_000).then(helper));
  for (let reader = 0; reader < 63; reader += 1) void b.read.using(() => wait(9_000));
  expect(await stage.run(reading)).toBe('read');
});

for (const [what, requests, helpers, workMs] of [
  ['one callback starts 200 nested reads', 1, 200, 5_000],
  ['40 callbacks each await a slow nested read', 40, 1, 15_000],
] as const) {
  guarantee(
    `if ${what}, those without a place wait for those that run`,
    { without: 'running-nested-reads-taken-for-deadlock' },
    async (library) => {
      const { stage, a, b, wait } = openStage(library);
      const readings = Array.from({ length: requests }, (_, request) => {
        const { read } = request % 2 === 0 ? a : b;
        const helper = () => read.using(() => wait(workMs));
        const helpAll = () => Promise.all(Array.from({ length: helpers }, helper));
        return read.using(() => wait(500).then(helpAll));
      });
      const results = await stage.run(Promise.allSettled(readings));
      return results.every(({ status }) => status === 'fulfilled');
    },
  );
}

test('a nested read that all other readers await throws, instead of waiting for them', async () => {
  const { stage, a, wait } = openStage(await loadLibrary());
  let loading: Promise<string> | undefined;
  const load = () => (loading ??= a.read.using(() => 'loaded'));
  const readings = Array.from({ length: 64 }, () => a.read.using(() => wait(3_000).then(load)));
  const results = await stage.run(Promise.allSettled(readings));
  expect(results).toMatchObject(Array(64).fill({ reason: { code: 'already-held' } }));
});
