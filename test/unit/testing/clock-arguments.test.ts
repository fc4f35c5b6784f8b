import { expect, test } from 'vitest';
import { VirtualClock } from '../../../lib/testing/index.ts';

const UNSET = Number(undefined);

test.each<[string, (clock: VirtualClock) => unknown]>([
  ['startWallMs', () => new VirtualClock({ startWallMs: UNSET })],
  ['durationMs', (clock) => clock.advance(UNSET)],
  ['delayMs', (clock) => clock.startTimer(UNSET, () => {})],
  ['delayMs', (clock) => clock.clientClock().startTimer('5s' as never, () => {})],
  ['wallOffsetMs', (clock) => clock.clientClock({ wallOffsetMs: UNSET })],
  ['driftPpm', (clock) => clock.clientClock({ driftPpm: UNSET })],
  ['byMs', (clock) => clock.clientClock().stepWall(UNSET)],
  ['work', (clock) => clock.run((async () => {}) as never)],
  ['work', (clock) => clock.standStill(Promise.resolve() as never)],
])('a virtual clock refuses a wrong %s, and keeps its time (%#)', async (argument, call) => {
  const clock = new VirtualClock();
  const calling = (async () => call(clock))();
  await expect(calling).rejects.toMatchObject({ code: 'invalid-argument', argument });
  await clock.advance(5);
  expect(clock.monotonicMs()).toBe(5);
});

test('a virtual clock takes numeric strings', async () => {
  const clock = new VirtualClock({ startWallMs: '1000' as never });
  const client = clock.clientClock({ wallOffsetMs: '200' as never });
  client.stepWall('30' as never);
  await clock.advance('4' as never);
  expect(client.wallMs()).toBe(1_234);
});
