import { describe, expect, test } from 'vitest';
import { locks } from '../../../../lib/api/recipes.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { guarantee } from '../../../mutation/control.ts';
import { type HoldProcess, HoldStage } from '../../../support/features/holds.ts';
import { Call } from '../../../support/stage/call.ts';

const lockOf = ({ holdfast }: HoldProcess) => holdfast.lock('it');

async function end(operator: HoldProcess, immediate = false): Promise<void> {
  const [holder] = (await lockOf(operator).explain()).holders;
  await lockOf(operator).end(holder?.id ?? '', { immediate });
}

function deleteRow(stage: HoldStage): void {
  stage.tables.write({ kind: 'delete', ...stage.address });
}

describe('an end by an operator', () => {
  test.each([0, 20_000])(
    'aborts the signal of a hold aged %i ms, and then frees it',
    async (ms) => {
      const stage = new HoldStage();
      const b = stage.process('b');
      const { signal } = await stage.run(lockOf(stage.process('a')).acquire());
      await stage.clock.advance(ms);
      await stage.run(end(b));
      await stage.run(end(b));
      await stage.run(lockOf(b).acquire({ timeoutMs: 6_000 }));
      expect(signal.reason).toMatchObject({ reason: 'ended-by-force' });
    },
  );

  /** Ends a hold whose work takes 3 s to stop, while another process waits. */
  async function endSlowWork(ageMs: number, { immediate }: { immediate: boolean }) {
    const stage = new HoldStage();
    const [a, b] = [stage.process('a'), stage.process('b')];
    const events: string[] = [];
    const first = lockOf(a).using(async (hold) => {
      await hold.whenEnded();
      events.push('signal aborts');
      await sleep(a.clock, 3_000);
      events.push('work stops');
    });
    await stage.clock.advance(100);
    const second = lockOf(b).using(() => events.push('next begins'));
    await stage.clock.advance(ageMs);
    await stage.run(end(stage.process('operator'), immediate));
    await stage.run(Promise.allSettled([first, second]));
    return events;
  }

  test.each([0, 21_000])(
    'lets the next holder wait for the signal of a hold aged %i ms, but not for its work',
    async (ms) => {
      const plain = await endSlowWork(ms, { immediate: false });
      expect(plain).toEqual(['signal aborts', 'next begins', 'work stops']);
      // The control: an immediate end doesn't even wait for the signal.
      const immediate = await endSlowWork(ms, { immediate: true });
      expect(immediate).toEqual(['next begins', 'signal aborts', 'work stops']);
    },
  );

  test.each([0, 20_000])('frees a hold aged %i ms at once on request', async (ms) => {
    const stage = new HoldStage();
    const b = stage.process('b');
    const { signal } = await stage.run(lockOf(stage.process('a')).acquire());
    await stage.clock.advance(ms);
    await stage.run(end(b));
    expect((await stage.run(lockOf(b).explain())).holders).toMatchObject([{ label: 'a' }]);
    await stage.run(end(b, true));
    expect(stage.holders()).toEqual([]);
    await stage.clock.advance(6_000);
    expect(signal.reason).toMatchObject({ reason: 'ended-by-force' });
  });

  test("frees a hold at once if its holder can't be told", async () => {
    const stage = new HoldStage();
    const lock = lockOf(stage.process('a', { mode: 'lambda' }));
    const hold = await stage.run(lock.acquire({ leaseMs: 900_000 }));
    await stage.run(end(stage.process('b')));
    expect(stage.holders()).toEqual([]);
    expect(await stage.run(hold.release())).toEqual({ outcome: 'lost' });
  });
});

describe.each([[['it']], [['it', 'other']]])('using the locks %j', (names) => {
  const use = (process: HoldProcess, body: () => unknown) =>
    locks(process.holdfast, names).using(body);

  test.each<[string, (stage: HoldStage, other: HoldProcess) => unknown]>([
    ['deleted', deleteRow],
    [
      'recreated',
      (stage, other) => {
        deleteRow(stage);
        return lockOf(other).using(() => undefined);
      },
    ],
    ['ended', (_, other) => end(other)],
    ['ended and reused', (_, other) => end(other, true).then(() => lockOf(other).acquire())],
  ])('fails if one was %s meanwhile', async (_, disturb) => {
    const stage = new HoldStage();
    const work = use(stage.process('a'), () => disturb(stage, stage.process('b')));
    await expect(stage.run(work)).rejects.toMatchObject({ code: 'hold-ended' });
    expect(names.flatMap((name) => stage.holders(name))).not.toContain('a');
  });

  test('succeeds if the release is repeated after another process has had a turn', async () => {
    const stage = new HoldStage();
    const a = stage.process('a');
    a.network.onEvery({ kind: 'resend' });
    a.next('released', { kind: 'resend', losesAnswer: true });
    const work = use(a, () => 'done');
    await stage.advance(100);
    await stage.run(lockOf(stage.process('b')).using(() => undefined));
    expect(await stage.run(work)).toBe('done');
  });
});

test.each([300, 2_100, 4_700])(
  'a release lands within 1 s after an outage of %i ms',
  async (ms) => {
    const stage = new HoldStage();
    const a = stage.process('a');
    const hold = await stage.run(lockOf(a).acquire());
    a.isCutOff = () => true;
    void hold.release();
    await stage.clock.advance(ms);
    a.isCutOff = () => false;
    await stage.clock.advance(1_000);
    expect(stage.holders()).toEqual([]);
  },
);

test('whenEnded returns the reason of the end, unless its caller gives up', async () => {
  const stage = new HoldStage();
  const hold = await stage.run(locks(stage.process('a').holdfast, ['it', 'other']).acquire());
  await expect(hold.whenEnded({ signal: AbortSignal.abort('enough') })).rejects.toBe('enough');
  const ended = new Call(hold.whenEnded());
  await stage.clock.advance(20_000);
  expect(ended.isOver).toBe(false);
  await stage.run(hold.release());
  expect(ended.result).toMatchObject({ reason: 'released' });
});

guarantee(
  'a lost hold is removed although no one releases it',
  { without: 'lost-hold-left-behind' },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a');
    await stage.run(a.queue({ name: 'other' }).acquire());
    await stage.next(a, 'bound');
    a.next('bound', { kind: 'lose-answer' });
    a.isCutOff = (name) => name === 'bound';
    const { signal } = await stage.run(a.queue().acquire());
    await stage.clock.advance(8_000);
    expect(signal.aborted).toBe(true);
    return stage.holders().length === 0;
  },
);

guarantee(
  'a holder hears of a deleted row within 10 minutes, for two reads',
  { without: { 'row-never-verified': 'isTold' } },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a');
    const { signal } = await stage.run(lockOf(a).acquire());
    await stage.clock.advance(600_000);
    deleteRow(stage);
    await stage.clock.advance(600_000);
    return { isTold: signal.aborted, costsTwoReads: a.count('read') === 2 };
  },
);

guarantee(
  'a hold outlasts an idle session that is about to lapse',
  { without: 'idle-session-trusted' },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a');
    const first = await stage.run(a.queue().acquire());
    await stage.next(a, 'bound');
    await stage.run(first.release());
    await stage.clock.advance(3_400);
    const { signal } = await stage.run(a.queue().acquire());
    a.next('beat', { kind: 'drop' });
    await stage.clock.advance(20_000);
    return !signal.aborted;
  },
);

guarantee(
  'a signal aborts within the lease, also for the first hold of a function',
  { without: ['expiry-unwatched', 'guess-outlived'] },
  async (library) => {
    const stage = new HoldStage(library);
    const lock = lockOf(stage.process('a', { mode: 'lambda' }));
    const { signal } = await stage.run(lock.acquire({ leaseMs: 5_000 }));
    await stage.clock.advance(4_990);
    return signal.aborted;
  },
);

guarantee(
  'a signal aborts within the lease if not even the first heartbeat gets through',
  { without: 'deadline-unwatched' },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a');
    const { signal } = await stage.run(lockOf(a).acquire({ leaseMs: 5_000 }));
    a.isCutOff = () => true;
    await stage.clock.advance(4_990);
    return signal.aborted;
  },
);

test('100 idle holds cost under 0.4 requests a second', async () => {
  const stage = new HoldStage();
  const { holdfast, sent } = stage.process('a');
  const names = Array.from({ length: 100 }, (_, index) => `lock ${index}`);
  const holds = await stage.run(Promise.all(names.map((name) => holdfast.lock(name).acquire())));
  await stage.clock.advance(10_000);
  sent.length = 0;
  await stage.clock.advance(540_000);
  expect(holds.filter(({ ended }) => ended !== undefined)).toEqual([]);
  expect(sent.length / 540).toBeLessThan(0.4);
});
