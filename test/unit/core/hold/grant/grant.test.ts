import { describe, expect, test } from 'vitest';
import { guarantee } from '../../../../mutation/control.ts';
import { HoldStage, LEASE_MS } from '../../../../support/features/holds.ts';

describe('a hold', () => {
  test('costs one write to take and one to release, even the first of a process', async () => {
    const stage = new HoldStage();
    const a = stage.process('a');
    const hold = await stage.run(a.queue().acquire());
    expect(await stage.run(hold.release())).toEqual({ outcome: 'released' });
    expect(a.sent).toEqual(['taken', 'released']);
    expect(stage.row()).toMatchObject({ free: 1, holders: [], queue: [] });
  });

  test('is bound to a heartbeat shared with other holds once it gets older', async () => {
    const stage = new HoldStage();
    const a = stage.process('a');
    const names = Array.from({ length: 20 }, (_, index) => `lock ${index}`);
    const queues = names.map((name) => a.queue({ name }));
    const holds = await stage.run(Promise.all(queues.map((queue) => queue.acquire())));
    await stage.advance(60_000);
    expect(holds.filter((hold) => hold.remainingMs() > 0)).toHaveLength(20);
    expect(a.count('bound')).toBe(20);
    expect(a.count('beat')).toBeLessThanOrEqual(1 + (3 * 60_000) / (0.9 * LEASE_MS));
    expect(a.sent).toHaveLength(40 + a.count('beat'));
  });

  test('aborts its signal in an outage before anybody else can get it', async () => {
    const stage = new HoldStage();
    const [a, b] = [stage.process('a'), stage.process('b')];
    const hold = await stage.run(a.queue().acquire());
    await stage.advance(10_000);
    a.isCutOff = () => true;
    const waiting = b.queue().acquire();
    await stage.advance(LEASE_MS);
    expect(hold.signal.reason).toMatchObject({ code: 'hold-ended', reason: 'not-renewed' });
    const next = await stage.run(waiting);
    expect(next.token).toBeGreaterThan(hold.token);
  });

  test('sends nothing after a loss, even if no heartbeat ever got a response', async () => {
    const stage = new HoldStage();
    const a = stage.process('a');
    const hold = await stage.run(a.queue().acquire());
    a.isCutOff = () => true;
    await stage.advance(2 * LEASE_MS);
    expect(hold.remainingMs()).toBe(0);
    const count = a.sent.length;
    await stage.advance(60_000);
    expect(a.sent).toHaveLength(count);
  });

  test.each([5, 90, 400])(
    'can be kept with the shortest lease, %i ms away from the table',
    async (ms) => {
      const stage = new HoldStage();
      stage.travelMs = ms;
      const a = stage.process('a');
      const hold = await stage.run(a.queue({ leaseMs: 3_000 }).acquire());
      await stage.advance(60_000);
      expect(hold.remainingMs()).toBeGreaterThan(0);
      await stage.run(hold.release());
      const again = await stage.run(a.queue({ leaseMs: 3_000 }).acquire());
      await stage.advance(60_000);
      expect(again.remainingMs()).toBeGreaterThan(0);
    },
  );

  test('is not lost if a proxy repeats requests', async () => {
    const stage = new HoldStage();
    const [a, b] = [stage.process('a'), stage.process('b')];
    a.network.onEvery({ kind: 'resend' });
    b.network.onEvery({ kind: 'resend' });
    const hold = await stage.run(a.queue().acquire());
    const next = b.queue().acquire();
    await stage.advance(20_000);
    expect(hold.remainingMs()).toBeGreaterThan(0);
    expect(await stage.run(hold.release())).toEqual({ outcome: 'released' });
    expect(await stage.run((await stage.run(next)).release())).toEqual({ outcome: 'released' });
    expect(stage.row()).toMatchObject({ free: 1, queue: [] });
  });

  test('reports when it is in doubt, and when it is safe again', async () => {
    const stage = new HoldStage();
    const a = stage.process('a');
    const hold = await stage.run(a.queue().acquire());
    const said: boolean[] = [];
    hold.onDoubt = (isInDoubt) => said.push(isInDoubt);
    await stage.advance(20_000);
    await stage.next(a, 'beat');
    expect(said).toEqual([]);
    a.isCutOff = () => true;
    await stage.advance(4_000);
    expect(said).toEqual([true]);
    a.isCutOff = () => false;
    await stage.advance(1_300);
    expect(said).toEqual([true, false]);
    expect(hold.remainingMs()).toBeGreaterThan(0);
  });

  test('has a condition for transactions, and a fence for single writes', async () => {
    const stage = new HoldStage();
    const hold = await stage.run(stage.process('a').queue().acquire());
    const { id, token } = stage.row().holders[0] ?? { id: '', token: 0 };
    expect(hold.guard().ConditionCheck).toEqual({
      TableName: 'memory',
      Key: { pk: 'default#lock#it', sk: 'hold#lock' },
      ConditionExpression: '#held.#token = :token',
      ExpressionAttributeNames: { '#held': `held:${id}`, '#token': 'token' },
      ExpressionAttributeValues: { ':token': token },
    });
    expect(hold.fence({ Item: { pk: 'album/7' } }).Item).toEqual({ pk: 'album/7', fence: token });
  });

  test('names the clock that ended it', async () => {
    const stage = new HoldStage();
    const a = stage.process('a');
    const hold = await stage.run(a.queue().acquire());
    a.clock.stepWall(20_000);
    expect(hold.remainingMs()).toBe(0);
    expect(hold.ended?.message).toContain('the wall clock jumped ahead by 20 s');
  });

  test.each([0, 10_000])(
    'detects that its process was paused %i ms after the grant',
    async (ms) => {
      const stage = new HoldStage();
      const a = stage.process('a');
      const hold = await stage.run(a.queue().acquire());
      await stage.advance(ms);
      a.clock.pause();
      await stage.advance(2 * LEASE_MS);
      a.clock.resume();
      expect(hold.remainingMs()).toBe(0);
      expect(hold.ended).toMatchObject({ reason: 'paused' });
    },
  );

  test('has its own reason after a release', async () => {
    const stage = new HoldStage();
    const hold = await stage.run(stage.process('a').queue().acquire());
    const { signal } = hold;
    const released = hold.release();
    expect(signal.reason).toMatchObject({ reason: 'released' });
    expect(() => hold.throwIfEnded()).toThrow('it was released');
    await stage.run(released);
  });
});

describe('a release', () => {
  test.each([
    ['without a response', { kind: 'lose-answer' }],
    ['that never arrived', { kind: 'drop' }],
  ] as const)('%s is repeated', async (_, fault) => {
    const stage = new HoldStage();
    const a = stage.process('a');
    const hold = await stage.run(a.queue().acquire());
    a.next('released', fault);
    expect(await stage.run(hold.release())).toEqual({ outcome: 'released' });
    expect(stage.row().free).toBe(1);
  });

  test('reports that the hold was already lost', async () => {
    const stage = new HoldStage();
    const a = stage.process('a');
    const hold = await stage.run(a.queue().acquire());
    a.clock.pause();
    await stage.advance(10_000);
    const next = await stage.run(stage.process('b').queue().acquire());
    a.clock.resume();
    expect(await stage.run(hold.release())).toEqual({ outcome: 'lost' });
    expect(next.remainingMs()).toBeGreaterThan(0);
  });

  test('does not report a loss if its first attempt may have released the hold', async () => {
    const stage = new HoldStage();
    const a = stage.process('a');
    const hold = await stage.run(a.queue().acquire());
    a.isCutOff = (name) => name === 'bound';
    while (hold.remainingMs() > 0) await stage.advance(100);
    expect(hold.ended).toMatchObject({ reason: 'not-renewed' });
    a.next('released', { kind: 'lose-answer' });
    expect(await stage.run(hold.release())).toMatchObject({ outcome: 'unknown' });
    expect(a.count('released')).toBe(2);
  });

  test('returns after five seconds in an outage', async () => {
    const stage = new HoldStage();
    const a = stage.process('a');
    const hold = await stage.run(a.queue().acquire());
    a.isCutOff = () => true;
    const beganMs = stage.clock.monotonicMs();
    expect(await stage.run(hold.release())).toMatchObject({ outcome: 'unknown' });
    expect(stage.clock.monotonicMs() - beganMs).toBeLessThanOrEqual(5_001);
  });
});

guarantee(
  'a holder ends its hold as soon as the lease may be over',
  { without: 'rely-by-the-earliest-time' },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a');
    // The date of its only response is nearly a second too early, because it is rounded down.
    await stage.advance(980);
    await stage.run(a.queue().row.load());
    // The end comes from another process, as in a hand-over.
    const { time } = a.holds.client;
    return time.untilMs(time.deadlineOf(stage.clock.wallMs() + LEASE_MS)) < LEASE_MS;
  },
);

guarantee(
  'a holder ends its hold by the clock that runs out first',
  {
    without: {
      'wall-clock-ignored': 'heedsWallClock',
      'monotonic-clock-ignored': 'heedsMonotonicClock',
    },
  },
  async (library) => {
    const stage = new HoldStage(library);
    const [slept, setBack] = [stage.process('a'), stage.process('b')];
    const holds = [slept.queue(), setBack.queue({ name: 'other' })].map((queue) => queue.acquire());
    const [one, other] = await stage.run(Promise.all(holds));
    slept.clock.suspend();
    setBack.clock.stepWall(-3_600_000);
    setBack.isCutOff = () => true;
    await stage.advance(2 * LEASE_MS);
    slept.clock.resume();
    return {
      heedsWallClock: one?.remainingMs() === 0,
      heedsMonotonicClock: other?.remainingMs() === 0,
    };
  },
);
