import { expect, test } from 'vitest';
import { GroupStage } from '../../support/features/groups.ts';
import { collectGarbage } from '../../support/garbage.ts';

// On Node 24.16, `AbortSignal.any` loses an abort if its source is collected before anybody looks.
test('a sweeper that is stopped during its turn stays stopped after a garbage collection', async () => {
  const stage = new GroupStage();
  const [member, follower] = await stage.processes('member', 'follower');
  await stage.enters(member);
  await stage.advance(60_000);
  const group = stage.group(follower);
  const followTwice = async (): Promise<void> => {
    (await group.follow()).stop();
    const again = await group.follow();
    stage.clock.startTimer(1_000, () => again.stop());
  };
  await stage.run(followTwice());
  await collectGarbage();
  await stage.advance(10_000);
  const before = follower.sent.length;
  await stage.advance(60_000);
  expect(follower.sent.slice(before)).toEqual([]);
});
