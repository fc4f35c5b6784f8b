import { describe, expect, it } from 'vitest';
import { findDroppedEvent } from '../../../../lib/local/crash-test/dropped-events.ts';

const BRIDGE = { 'detail-type': 'Order placed' };
const QUEUE = { Records: [{ eventSource: 'aws:sqs' }] };

/** Each event is the attempt that succeeds, or 0 if it fails for good. */
async function find(event: object, before: readonly number[], repeated?: readonly number[]) {
  const deliveriesOf = (attempts: readonly number[]) =>
    attempts.map((attempt, index) => ({
      index,
      json: JSON.stringify(event),
      state: attempt === 0 ? ('failed' as const) : ('done' as const),
      successes: Array.from({ length: attempt || 4 }, (_, each) => each + 1 === attempt),
    }));
  const replays: unknown[] = [];
  const message = await findDroppedEvent(
    { plan: { first: 0 }, deliveries: deliveriesOf(before) },
    {
      async withDelays(delays) {
        replays.push(delays);
        return repeated && deliveriesOf(repeated);
      },
      asBefore: async () => void replays.push('as before'),
    },
  );
  return { message, replays };
}

describe("an event's retry", () => {
  const delays = [60_000, 120_000];

  it("is too late if the event is lost with Lambda's delays", async () => {
    expect(await find(BRIDGE, [1, 3], [1, 0])).toEqual({
      message: expect.stringMatching(/^without a fault, events\[1\] .*\[60_000, 120_000\]/),
      replays: [delays, 'as before'],
    });
  });

  it.each([
    ['it is the first', BRIDGE, [2], [0], []],
    ['a queue makes it', QUEUE, [4], [0], []],
    ['the event is refused anyway', BRIDGE, [1, 0], [1, 0], []],
    ["Lambda's second retry succeeds too", BRIDGE, [3], [3], [delays]],
    ['two events only swap their results', BRIDGE, [3, 0], [0, 3], [delays]],
    ['the repetition breaks off', BRIDGE, [3], undefined, [delays, 'as before']],
  ])('gets no warning if %s', async (_, event, before, repeated, replays) => {
    expect(await find(event, before, repeated)).toEqual({ message: undefined, replays });
  });
});
