import { expect, test } from 'vitest';
import { rateLimit } from '../../../lib/api/rate-limit.ts';
import { VirtualTable } from '../../../lib/testing/index.ts';
import { setUp } from './set-up.ts';

test.each([
  [30, 300],
  [400, 300],
  [100, Infinity],
])(
  'in a flood, a take with a signal keeps its %i ms on a table of %d units',
  async (timeoutMs, writeUnitsPerSecond) => {
    const table = new VirtualTable({ latency: { fromMs: 2, toMs: 3 } });
    const { clock } = table;
    table.capacity.capTable({ writeUnitsPerSecond });
    const limits = Array.from({ length: 10 }, () =>
      rateLimit(table.process('web').holdfast, 'api', { limit: 400, perMs: 1_000, burst: 5 }),
    );
    const calls: Promise<number>[] = [];
    while (calls.length < 500) {
      for (const limit of limits) {
        const startMs = clock.monotonicMs();
        const elapsedMs = () => clock.monotonicMs() - startMs;
        const { signal } = new AbortController();
        calls.push(limit.take('', { signal, timeoutMs }).then(elapsedMs, elapsedMs));
        await clock.advance(1);
      }
    }
    const late = (await clock.run(Promise.all(calls))).filter((ms) => ms > timeoutMs + 100);
    expect(late.length).toBeLessThanOrEqual(calls.length / 100);
  },
);

test('without a flood, a take outlasts brief throttling beyond its timeout', async () => {
  const { clock, start } = setUp({ limit: 400, perMs: 1_000 });
  const { limiter, network } = start();
  const throttling = network.onEvery(
    { kind: 'reject', reason: 'throttled' },
    ({ operation }) => operation === 'write',
  );
  clock.startTimer(200, () => throttling.end());
  await clock.run(limiter.take('', { signal: new AbortController().signal, timeoutMs: 30 }));
  expect(network.counts.throttled).toBeGreaterThan(1);
});
