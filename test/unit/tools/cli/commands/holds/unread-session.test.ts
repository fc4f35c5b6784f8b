/** The command line beside a holder whose session can't be read. */
import { expect, test } from 'vitest';
import { inspectResource } from '../../../../../../tools/admin/inspect.ts';
import { end, show } from '../../../../../../tools/cli/commands/holds/held.ts';
import { isForSession } from '../../../../../support/stage/request-name.ts';
import { Stage } from '../../../../../support/stage/stage.ts';
import { contextOf } from '../../../../../support/system/command-line.ts';

const THROTTLED = { kind: 'reject', reason: 'throttled' } as const;
const LOCK = { kind: 'lock', name: 'deploy' };
const isCheck: typeof isForSession = (call) => call.operation === 'get' && isForSession(call);

async function begin(heldMs: number) {
  const stage = new Stage();
  const [holder, operator] = await stage.processes('holder', 'operator');
  const hold = await stage.run(holder.holdfast.lock('deploy').acquire());
  await stage.advance(heldMs);
  return { stage, hold, ...operator };
}

test('one failed read of its session does not show a living holder as expired', async () => {
  const { stage, holdfast, network } = await begin(60_000);
  const fault = network.onNext(THROTTLED, isCheck);
  const view = await stage.run(inspectResource(holdfast, LOCK));
  expect(fault.hit).toBe(true);
  expect(view?.holders[0]?.endsAt).toBeGreaterThan(stage.clock.wallMs());
});

test('show fails instead of showing a holder as expired that it could not check', async () => {
  const { stage, holdfast, network } = await begin(60_000);
  network.onEvery(THROTTLED, isCheck);
  const shown = stage.run(show(contextOf(holdfast), 'lock', 'deploy'));
  await expect(shown).rejects.toMatchObject({ code: 'store-unavailable' });
});

test('show needs no session for a holder in its first lease', async () => {
  const { stage, holdfast, network } = await begin(7_000);
  const fault = network.onEvery(THROTTLED, isCheck);
  expect(await stage.run(show(contextOf(holdfast), 'lock', 'deploy'))).toMatchObject({
    exitCode: 0,
  });
  expect(fault.hit).toBe(true);
});

test('end works without reading the session, and does not call the holder expired', async () => {
  const { stage, hold, holdfast, network } = await begin(60_000);
  network.onEvery(THROTTLED, isCheck);
  const { text } = await stage.run(
    end(contextOf(holdfast), { ...LOCK, id: undefined }, { yes: true }),
  );
  expect(text).toContain('It is still held. If the holder is dead, it stays so until its lease is');
  await stage.until(() => hold.signal.aborted);
});
