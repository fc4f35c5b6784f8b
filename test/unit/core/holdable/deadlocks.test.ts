/** Callbacks of one process that hold units, and each ask for more. */
import { expect, test } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Holdfast } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { allowWarning } from '../../../support/stage/warnings.ts';

type Use = (work: () => Promise<unknown>, permits?: number) => Promise<unknown>;
type Open = (library: Library, holdfast: Holdfast) => Use;

const pool =
  (permits: number, shards?: number): Open =>
  (library, holdfast) =>
  (work, count) =>
    library.semaphore(holdfast, 'it', { permits, shards }).using(work, { permits: count });
const readLock: Open = (library, holdfast) => (work) =>
  library.readWriteLock(holdfast, 'it').read.using(work);

function openStage(library: Library, open: Open) {
  allowWarning('HOLDFAST_HOLDERS_LIMIT');
  const stage = new Stage(library);
  const [use, useElsewhere] = ['server', 'other'].map((label) =>
    open(library, stage.process(label).holdfast),
  ) as [Use, Use];
  const wait = (ms: number) => sleep(stage.clock, ms);
  const ends: Record<string, number> = {};
  const note = (end: string) => (ends[end] = (ends[end] ?? 0) + 1);
  const track = (call: Promise<unknown>) =>
    call.then(
      () => note('ok'),
      ({ code }) => note(code),
    );
  /** Starts requests whose helper takes more. */
  const request = (count: number, { afterMs = 1_500, permits = 1 } = {}) => {
    const helper = () => use(() => wait(50), permits);
    for (let at = 0; at < count; at += 1) void track(use(() => wait(afterMs).then(helper)));
  };
  return { stage, use, useElsewhere, wait, ends, track, request };
}

guarantee(
  'of two requests that each wait for a second permit, one fails and one succeeds',
  { without: 'deadlock-never-broken' },
  async (library) => {
    const { stage, ends, request } = openStage(library, pool(2));
    request(2);
    await stage.advance(15_000);
    return JSON.stringify(ends) === '{"already-held":1,"ok":1}';
  },
);

test.each<[string, Open, number, number?]>([
  ['readers that fill the row', readLock, 64],
  ['holders that fill the row of a larger semaphore', pool(500), 64],
  ['holders of all shards', pool(4, 2), 4],
  ['holders that leave too little for a larger call', pool(3), 2, 2],
])('one call fails among %s', async (_, open, count, permits) => {
  const { stage, ends, request } = openStage(await loadLibrary(), open);
  request(count, { permits });
  await stage.advance(30_000);
  expect(ends).toEqual({ 'already-held': 1, ok: count - 1 });
});

guarantee(
  'a backlog loses one request for each deadlock, and waits for the first only',
  { without: { 'deadlock-formed-again': 'losesFew', 'deadlock-never-confirmed': 'waitsOnce' } },
  async (library) => {
    const { stage, ends, request } = openStage(library, pool(4));
    request(24, { afterMs: 100 });
    await stage.advance(16_000);
    const ended = (ends.ok ?? 0) + (ends['already-held'] ?? 0);
    await stage.advance(200_000);
    return { waitsOnce: ended === 24, losesFew: (ends.ok ?? 0) >= 18 };
  },
);

guarantee(
  'callbacks that only start a further call, and end without it, get no error',
  { without: 'deadlock-assumed-at-once' },
  async (library) => {
    const { stage, use, wait, ends, track } = openStage(library, pool(2));
    const startJob = () => void track(use(() => wait(100)));
    for (let at = 0; at < 6; at += 1) {
      void track(
        use(() =>
          wait(100)
            .then(startJob)
            .then(() => wait(8_000)),
        ),
      );
    }
    await stage.advance(100_000);
    return ends.ok === 12;
  },
);

test.each<[string, Open, number]>([
  ['a permit', pool(3), 2],
  ['a shard', pool(4, 2), 3],
])('nested calls go on waiting for %s of another process', async (_, open, count) => {
  const { stage, useElsewhere, wait, ends, request } = openStage(await loadLibrary(), open);
  void useElsewhere(() => wait(60_000));
  await stage.advance(100);
  request(count);
  await stage.advance(90_000);
  expect(ends).toEqual({ ok: count });
});

guarantee(
  'a large call goes on waiting while a smaller one can still end its callback',
  { without: 'deadlock-of-one-stuck-call' },
  async (library) => {
    const { stage, useElsewhere, wait, ends, request } = openStage(library, pool(3));
    void useElsewhere(() => wait(30_000));
    await stage.advance(100);
    request(1);
    request(1, { afterMs: 2_000, permits: 2 });
    await stage.advance(60_000);
    return ends.ok === 2;
  },
);

guarantee(
  'nested calls pass a waiter that needs the permit of any one of their callbacks',
  { without: 'overtaking-counts-one-callback' },
  async (library) => {
    const { stage, useElsewhere, wait, ends, track, request } = openStage(library, pool(3));
    request(2);
    await stage.advance(500);
    void track(useElsewhere(() => wait(50), 2));
    await stage.advance(8_000);
    return ends.ok === 3;
  },
);

test('a deadlock costs later callbacks that only start their calls at most one error', async () => {
  const { stage, use, wait, ends, track, request } = openStage(await loadLibrary(), pool(2));
  request(2, { afterMs: 500 });
  await stage.advance(12_000);
  const startAndWork = async () => {
    await wait(100);
    void track(use(async () => {}));
    await wait(900);
  };
  for (let round = 0; round < 20; round += 1) {
    for (const _ of [1, 2]) void use(startAndWork);
    await stage.advance(3_000);
  }
  expect(ends).toEqual({ 'already-held': 2, ok: 40 });
});
