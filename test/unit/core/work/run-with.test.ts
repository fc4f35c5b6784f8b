import { expect, test } from 'vitest';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Hold, SharedHold } from '../../../../lib/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../mutation/load.ts';
import { endingOf } from '../../../support/features/transactions.ts';
import type { Process } from '../../../support/stage/simulated-process.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

async function outlastLease({ network, clock }: Process): Promise<void> {
  network.isolate();
  await sleep(clock, 25_000);
  network.heal();
}

for (const conversion of ['downgrade', 'tryUpgrade']) {
  guarantee(
    `using() throws if the hold from ${conversion}() was lost`,
    { without: 'converted-loss-overlooked' },
    async (library) => {
      const stage = new Stage(library);
      const a = stage.process('a');
      const { read, write } = library.readWriteLock(a.holdfast, 'album');
      const work = async (converting: Promise<Hold | undefined>) => {
        const converted = await converting;
        await outlastLease(a);
        await converted?.release();
      };
      const call =
        conversion === 'downgrade'
          ? write.using((hold) => work(hold.downgrade()))
          : read.using((hold) => work(hold.tryUpgrade()));
      return (await stage.run(endingOf(call))) === 'hold-ended';
    },
  );
}

guarantee(
  'a loop whose rounds start each other under a permit forgets the earlier ones',
  { without: 'ended-callbacks-kept' },
  async (library) => {
    const stage = new Stage(library);
    const ticks = library.semaphore(stage.process('a').holdfast, 'ticks', { permits: 2 });
    const holds: SharedHold[] = [];
    const tick = (): Promise<void> =>
      ticks.using((hold) => {
        if (holds.push(hold) < 5) void tick();
      });
    void tick();
    await stage.until(() => holds.length === 5);
    let depth = 0;
    for (let each = holds[4]?.state.callback; each; each = each.outer) depth += 1;
    return depth <= 4;
  },
);

test('lead() tells of an error that its function throws after a loss', async () => {
  const warnings = captureWarnings();
  const stage = new Stage();
  const a = stage.process('a');
  let terms = 0;
  const work = async (leadership: Hold) => {
    if (++terms === 3) return;
    await outlastLease(a);
    if (terms === 1) leadership.signal.throwIfAborted();
    throw new Error('index is corrupt');
  };
  await stage.run(a.holdfast.election('indexer').lead('a', work));
  expect(warnings).toEqual([expect.stringContaining('index is corrupt')]);
});

for (const conversion of ['downgrade', 'tryUpgrade']) {
  /** Runs a callback that converts its hold, and tells whether a writer gets the lock afterwards. */
  async function convertInside(library: Library, finish: (converted: Hold) => unknown) {
    const stage = new Stage(library);
    const open = (label: string) => library.readWriteLock(stage.process(label).holdfast, 'album');
    const { read, write } = open('a');
    const call =
      conversion === 'downgrade'
        ? write.using(async (hold) => finish(await hold.downgrade()))
        : read.using(async (hold) => finish((await hold.tryUpgrade()) as Hold));
    const error = await stage.run(call.then(() => undefined, String));
    return { error, isFree: (await stage.run(open('b').write.tryAcquire())).acquired };
  }

  guarantee(
    `using() releases a hold from ${conversion}() that its callback has left open, and throws`,
    { without: { 'converted-hold-stays-taken': 'isFree' } },
    async (library) => {
      const { error = '', isFree } = await convertInside(library, () => ({ done: true }));
      return { isFree, tellsCaller: /neither released nor returned.*await using/.test(error) };
    },
  );

  const withCycle = (hold: Hold) => {
    const parts: unknown[] = [];
    parts.push(parts, { hold });
    return { parts };
  };
  test.each<[string, (converted: Hold) => unknown, boolean]>([
    ['released', (hold) => hold.release(), true],
    ['returned', (hold) => hold, false],
    ['returned inside its result', withCycle, false],
  ])(`using() accepts a hold from ${conversion}() that is %s`, async (_, finish, isFree) => {
    expect(await convertInside(await loadLibrary(), finish)).toEqual({ error: undefined, isFree });
  });
}
