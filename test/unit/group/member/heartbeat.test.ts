import { expect, test } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import { GroupStage } from '../../../support/features/groups.ts';
import type { Process } from '../../../support/stage/simulated-process.ts';

const RARE = { leaseMs: 30_000, heartbeatMs: 20_000 };
const UNAVAILABLE = { reason: 'unavailable', retryable: true, message: '503' } as const;

/** Fails all requests of a process, from just before a heartbeat that comes `afterMs` after the next. */
async function outage(stage: GroupStage, process: Process, afterMs: number, forMs: number) {
  await stage.next(process, 'beat');
  await stage.advance(afterMs - 500);
  process.failing = UNAVAILABLE;
  await stage.advance(forMs);
  process.failing = undefined;
  await stage.advance(5_000);
}

test('a member sends one heartbeat in each interval, also after it has rejoined', async () => {
  const stage = new GroupStage();
  const [a] = await stage.processes('a');
  const membership = await stage.enters(a, RARE);
  await stage.advance(200_000);
  expect(a.count('beat')).toBe(10);
  const { incarnation } = membership;
  await outage(stage, a, RARE.heartbeatMs, 15_000);
  await stage.until(() => membership.state === 'joined');
  expect(membership.incarnation).not.toBe(incarnation);
  const before = a.count('beat');
  await stage.advance(200_000);
  expect(a.count('beat') - before).toBe(10);
});

test.each([
  [{ heartbeatMs: 5_001 }, 'raise leaseMs from 15000 to 15001'],
  [{ leaseMs: 30_000, heartbeatMs: 30_000 }, 'raise leaseMs from 30000 to 40000'],
  [{ leaseMs: 30_000, heartbeatMs: 20 }, 'from 1000'],
  [{ heartbeatMs: Number.NaN }, 'a number'],
  [{ heartbeatMs: '2000' as never }, 'a number'],
])('join(%o) is refused before any request', async (options, advice) => {
  const stage = new GroupStage();
  const a = stage.process('a');
  await expect(stage.group(a).join(options)).rejects.toMatchObject({
    code: 'invalid-argument',
    argument: 'heartbeatMs',
    message: expect.stringContaining(advice),
  });
  expect(a.sent).toEqual([]);
});

test('an invocation without heartbeats accepts the option, however little time it has', async () => {
  const stage = new GroupStage();
  const a = stage.process('a', { mode: 'lambda' });
  a.holdfast.beginInvocation({ getRemainingTimeInMillis: () => 3_000 });
  await stage.run(stage.group(a).join({ id: 'a', heartbeatMs: 5_000 }));
  expect(stage.members()).toEqual(['a']);
});

guarantee(
  'with the longest interval that join() accepts, a member survives an outage of 8 seconds',
  { without: ['group-heartbeat-without-margin', 'group-heartbeat-late'] },
  async (library) => {
    const stage = new GroupStage(library);
    const [a] = await stage.processes('a');
    let heartbeatMs = 59_000;
    const join = () => stage.enters(a, { leaseMs: 60_000, heartbeatMs }).catch(() => undefined);
    let membership = await join();
    for (; membership === undefined; membership = await join()) heartbeatMs -= 1_000;
    const { signal } = membership;
    for (let count = 0; count < 10 && !signal.aborted; count += 1) {
      // It begins when the heartbeat is about to be sent, whenever that is.
      await stage.next(a, 'beat');
      const beats = a.count('beat');
      a.isCutOff = () => true;
      await stage.until(() => a.count('beat') > beats || signal.aborted);
      a.failing = UNAVAILABLE;
      await stage.advance(8_000);
      a.failing = undefined;
      a.isCutOff = () => false;
    }
    return !signal.aborted;
  },
);

guarantee(
  "a lock with the same lease doesn't depend on a member's rare heartbeat",
  { without: 'group-heartbeat-inherited' },
  async (library) => {
    const stage = new GroupStage(library);
    const [a] = await stage.processes('a');
    await stage.enters(a, RARE);
    const hold = await stage.run(a.holdfast.lock('it').acquire({ leaseMs: RARE.leaseMs }));
    await stage.advance(59_000);
    a.failing = UNAVAILABLE;
    await stage.advance(11_500);
    a.failing = undefined;
    await stage.advance(5_000);
    return !hold.signal.aborted;
  },
);
