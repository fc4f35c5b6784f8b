/** Reads and writes have separate capacity, so a table can throttle writes alone. */
import { expect, test } from 'vitest';
import type { Failed } from '../../../lib/core/table/engine.ts';
import { Holdfast } from '../../../lib/index.ts';
import { MemoryEngine, SeededRandom, VirtualClock } from '../../../lib/testing/index.ts';
import { intercept } from '../../../lib/testing/intercept.ts';
import { guarantee } from '../../mutation/control.ts';
import { CALLS, type Use } from '../../support/calls/sample-calls.ts';
import { HoldStage } from '../../support/features/holds.ts';

const THROTTLED: Failed = {
  kind: 'failed',
  failure: { reason: 'throttled', retryable: true, message: 'ProvisionedThroughputExceeded' },
};

/** Throttles all writes after the first `allowed`. Returns the call's state after `withinMs`. */
async function outcomeOf(use: Use, allowed: number, withinMs: number, Class = Holdfast) {
  const clock = new VirtualClock({ settles: 'microtasks' });
  const table = new MemoryEngine({ clock });
  let writes = 0;
  const engine = intercept(table, async ({ operation }, next) => {
    const isWrite = operation === 'write' || operation === 'transactWrite';
    return isWrite && writes++ >= allowed ? THROTTLED : next();
  });
  let outcome = 'pending';
  void Promise.resolve(use(new Class({ engine, clock, random: new SeededRandom(1) }))).then(
    () => (outcome = 'returned'),
    ({ code }) => (outcome = code),
  );
  await clock.advance(withinMs);
  return outcome;
}

// `lead` campaigns again after each loss.
test.each(Object.entries(CALLS).filter(([name]) => name !== 'lead'))(
  '%s ends if its writes are throttled for good',
  async (_, use) => {
    for (const allowed of [0, 1, 2, 3]) {
      expect(await outcomeOf(use, allowed, 180_000), `after ${allowed} writes`).not.toBe('pending');
    }
  },
);

const CROWDED = ['tryAcquire', 'resize', 'adopt', 'slots', 'ids', 'sequence', 'claim', 'join'];

test.each(CROWDED)('%s outlasts the throttling of a crowd', async (name) => {
  for (const allowed of [0, 2]) {
    const outcome = await outcomeOf(CALLS[name] as Use, allowed, 25_000);
    expect(outcome, `after ${allowed} writes`).toMatch(/pending|returned/);
  }
});

guarantee(
  'a try gives up after 30 seconds of throttled writes',
  { without: 'read-back-counts-as-progress' },
  async (library) => {
    const use: Use = (holdfast) => holdfast.lock('it').tryAcquire();
    return (await outcomeOf(use, 0, 32_000, library.Holdfast)) === 'store-unavailable';
  },
);

guarantee(
  'an amendment gives up after 30 seconds of throttled writes',
  { without: 'amendment-retried-forever' },
  async (library) => {
    const use: Use = async (holdfast) =>
      (await holdfast.election('it').campaign('a', { leaseMs: 600_000 })).proclaim('b');
    return (await outcomeOf(use, 1, 32_000, library.Holdfast)) === 'store-unavailable';
  },
);

test('a wait goes on if every second read is lost', async () => {
  const stage = new HoldStage();
  const b = stage.process('b');
  const hold = await stage.run(stage.process('a').queue({ leaseMs: 600_000 }).acquire());
  b.isCutOff = (name) => name === 'read' && b.count('read') % 2 === 0;
  const waiting = b.queue().acquire();
  // A confirmed check-in would end the run of failures.
  for (let count = 0; count < 5; count += 1) b.next('checked-in', { kind: 'lose-answer' });
  await stage.clock.advance(100_000);
  await stage.run(hold.release());
  expect((await stage.run(waiting)).remainingMs()).toBeGreaterThan(0);
});
