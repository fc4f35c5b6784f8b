import { describe, expect, test } from 'vitest';
import type { Hold } from '../../../../../lib/index.ts';
import { guarantee } from '../../../../mutation/control.ts';
import { HoldStage } from '../../../../support/features/holds.ts';

const DAY_MS = 24 * 60 * 60 * 1_000;

describe('a session', () => {
  test('starts with the first hold that needs it, and stops with the last', async () => {
    const stage = new HoldStage();
    const a = stage.process('a');
    const hold = await stage.run(a.queue().acquire());
    await stage.advance(1_000);
    expect(a.count('beat')).toBe(0);
    await stage.advance(9_000);
    await stage.run(hold.release());
    const beats = a.count('beat');
    expect(beats).toBeGreaterThan(3);
    await stage.advance(60_000);
    expect(a.count('beat')).toBeLessThanOrEqual(beats + 1);
  });

  test('is ended before others take its holds', async () => {
    const stage = new HoldStage();
    const [a, b] = [stage.process('a'), stage.process('b')];
    await stage.run(a.queue().acquire());
    await stage.advance(10_000);
    a.clock.stop();
    await stage.run(b.queue().acquire());
    expect(b.sent.filter((name) => name !== 'read')).toEqual([
      'taken',
      'joined',
      'end',
      'taken',
      'ending',
    ]);
  });
});

guarantee(
  'a session that has expired less than a millisecond ago is ended at the first try',
  { without: 'session-end-rounded-down' },
  async (library) => {
    const stage = new HoldStage(library);
    let endsMax = 0;
    for (const label of ['a', 'b', 'c', 'd']) {
      const dead = stage.process(label);
      await stage.run(dead.holdfast.lock(label).acquire());
      await stage.advance(10_000.25);
      dead.clock.stop();
      // Without latency, no time passes between one try and the next.
      const next = stage.process('next', { latency: 'none' });
      const stop = new AbortController();
      next.network.onEvery({ kind: 'drop' }, () => {
        if (next.count('end') > 1) stop.abort();
        return stop.signal.aborted;
      });
      const taking = next.holdfast.lock(label).acquire({ signal: stop.signal });
      await stage.run(taking.catch(() => undefined));
      endsMax = Math.max(endsMax, next.count('end'));
    }
    return endsMax === 1;
  },
);

guarantee(
  'a hold is bound to one session only, whatever happens to it',
  { without: 'bind-to-another-session' },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a');
    await stage.run(a.queue({ name: 'earlier' }).acquire());
    await stage.next(a, 'beat');
    await stage.next(a, 'beat');
    // The session is ended while the first bind to it is under way.
    a.isCutOff = (name) => name === 'bound';
    a.next('bound', { kind: 'delay', byMs: 9_000, losesAnswer: true });
    await stage.advance(1_000);
    const holds: Hold[] = [];
    const keep = (hold: Hold) => holds.push(hold);
    void a.queue().acquire().then(keep);
    await stage.next(a, 'bound');
    const address = a.holds.client.sessionAddressOf(stage.row('earlier').holders[0]?.session ?? '');
    const now = stage.clock.wallMs();
    stage.tables.write(library.sessionRows.endSession(address, now + DAY_MS, now));
    await stage.next(a, 'beat');
    a.isCutOff = () => false;
    void stage.process('b').queue().acquire().then(keep);
    let holdersMax = 0;
    for (let passedMs = 0; passedMs < 30_000; passedMs += 20) {
      await stage.advance(20);
      holdersMax = Math.max(holdersMax, holds.filter((hold) => hold.remainingMs() > 0).length);
    }
    return holdersMax === 1;
  },
);

guarantee(
  'a session ends one lease after its last heartbeat, even if the wall clock was set ahead',
  { without: 'heartbeat-by-a-guess' },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a');
    await stage.run(a.queue({ leaseMs: 30_000 }).acquire());
    await stage.next(a, 'bound');
    a.clock.stepWall(15_000);
    await stage.next(a, 'beat');
    a.die();
    await stage.clock.advance(34_000);
    return (await stage.run(stage.process('b').queue().tryAcquire())).acquired;
  },
);

guarantee(
  'a lost release is repeated as long as the session lives',
  { without: 'bound-release-sent-once' },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a');
    await stage.run(a.queue({ name: 'other' }).acquire());
    const hold = await stage.run(a.queue().acquire());
    await stage.advance(10_000);
    a.next('released', { kind: 'drop' });
    void hold.release();
    await stage.advance(10_000);
    return stage.row().free === 1;
  },
);

guarantee(
  'the row of a lock that is held for weeks never expires',
  { without: 'bind-once' },
  async (library) => {
    const stage = new HoldStage(library);
    const queue = stage.process('a').queue({ leaseMs: DAY_MS });
    await stage.run(queue.acquire());
    await stage.clock.advance(30 * DAY_MS);
    const ttl = stage.tables.peek(stage.address)?.ttl as { N: string } | undefined;
    return Number(ttl?.N) * 1_000 > stage.clock.wallMs();
  },
);

guarantee(
  'a holder gives up a lock that an operator has ended, by its next heartbeat',
  { without: { 'deaf-to-operators': 'holderIsTold' } },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a');
    const hold = await stage.run(a.queue().acquire());
    await stage.advance(10_000);
    const [{ id, session = '' } = { id: '' }] = stage.row().holders;
    const address = a.holds.client.sessionAddressOf(session);
    stage.tables.write(library.sessionRows.revoke(address, id, stage.clock.wallMs()));
    await stage.advance(2_100);
    return {
      holderIsTold: hold.ended?.reason === 'ended-by-force',
      isFreed: stage.row().free === 1,
    };
  },
);

guarantee(
  'a holder that was frozen with its clocks learns of its loss by its next heartbeat',
  { without: 'session-believed-dead' },
  async (library) => {
    const stage = new HoldStage(library);
    const a = stage.process('a');
    const hold = await stage.run(a.queue().acquire());
    await stage.advance(10_000);
    a.clock.suspend();
    const next = stage.process('b').queue().acquire();
    await stage.advance(10_000);
    a.clock.resume();
    a.clock.stepWall(-10_000);
    // Other requests tell it the time, so its next heartbeat is valid: only the row can refuse it.
    const other = a.queue({ name: 'other' });
    await stage.run(other.tryAcquire());
    await stage.advance(2_100);
    expect((await stage.run(next)).remainingMs()).toBeGreaterThan(0);
    return hold.remainingMs() === 0;
  },
);
