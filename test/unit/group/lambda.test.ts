import { describe, expect, test } from 'vitest';
import type { Session } from '../../../lib/core/hold/session/session.ts';
import { holdsOf } from '../../../lib/core/holdable/holds.ts';
import { runtimeOf } from '../../../lib/core/runtime/runtime.ts';
import { GroupStage, LEASE_MS } from '../../support/features/groups.ts';
import { collectUntilStable } from '../../support/garbage.ts';

describe('a group in Lambda mode', () => {
  const begin = (stage: GroupStage, label: string) => {
    const process = stage.process(label, { mode: 'lambda' });
    process.holdfast.beginInvocation({ getRemainingTimeInMillis: () => 10_000 });
    return process;
  };

  test('has a member until the end of the invocation, without a heartbeat', async () => {
    const stage = new GroupStage();
    const a = begin(stage, 'a');
    const membership = await stage.run(stage.group(a).join({ id: 'a' }));
    expect(stage.ledger.bill()).toEqual({ requests: 4, readUnits: 2, writeUnits: 2 });
    stage.ledger.clear();
    await stage.advance(9_500);
    expect(membership).toMatchObject({ state: 'joined' });
    expect(membership.remainingMs()).toBeGreaterThan(0);
    expect(stage.ledger.bill().requests).toBe(0);
    await stage.advance(5_000);
    expect(membership.state).toBe('ended');
    expect(membership.signal.aborted).toBe(true);
  });

  test('does not leak memory, however often a function joins', async () => {
    const stage = new GroupStage();
    const a = begin(stage, 'a');
    const { cleanups } = runtimeOf(a.holdfast).scope;
    const holds = holdsOf(runtimeOf(a.holdfast));
    const shareSession = holds.shareSession.bind(holds);
    const sessions: WeakRef<Session>[] = [];
    holds.shareSession = (session) => {
      sessions.push(new WeakRef(session));
      return shareSession(session);
    };
    for (let invocation = 0; invocation < 5; invocation += 1) {
      a.holdfast.beginInvocation({ getRemainingTimeInMillis: () => 10_000 });
      await stage.run(stage.group(a).join());
      await stage.advance(20_000);
    }
    expect(cleanups.size).toBe(0);
    await collectUntilStable(sessions);
    expect(sessions).toHaveLength(5);
    expect(sessions.filter((each) => each.deref() !== undefined).length).toBeLessThanOrEqual(1);
  });

  test('is the same member in the next invocation', async () => {
    const stage = new GroupStage();
    const a = begin(stage, 'a');
    const first = await stage.run(stage.group(a).join({ id: 'a' }));
    await stage.advance(5_000);
    const second = await stage.run(stage.group(begin(stage, 'b')).join({ id: 'a' }));
    expect(second.generation).toBeGreaterThan(first.generation);
    expect(await stage.sees(a)).toEqual(['a']);
    expect(await stage.run(first.leave())).toEqual({ outcome: 'already-gone' });
    expect(await stage.run(second.leave())).toEqual({ outcome: 'left' });
  });

  test('reads the members at each call, and removes dead ones', async () => {
    const stage = new GroupStage();
    const [a] = await stage.processes('a');
    await stage.enters(a);
    const b = begin(stage, 'b');
    expect(await stage.sees(b)).toEqual(['a']);
    a.die();
    await stage.advance(LEASE_MS + 5_000);
    b.holdfast.beginInvocation({ getRemainingTimeInMillis: () => 10_000 });
    await stage.run(b.holdfast.lock('other').explain());
    expect(await stage.sees(b)).toEqual([]);
    stage.ledger.clear();
    expect(await stage.sees(b)).toEqual([]);
    expect(stage.ledger.bill()).toEqual({ requests: 1, readUnits: 1, writeUnits: 0 });
  });

  test('does nothing in the background', async () => {
    const stage = new GroupStage();
    const group = stage.group(begin(stage, 'a'));
    await expect(group.follow()).rejects.toMatchObject({ code: 'invalid-argument' });
    expect(() => group.watch()).toThrow(/in Lambda mode call view\(\)/);
    await expect(group.atLeast(1)).rejects.toMatchObject({ code: 'invalid-argument' });
  });
});
