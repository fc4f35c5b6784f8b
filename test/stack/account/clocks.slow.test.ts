import { expect, test } from 'vitest';
import { VirtualTable } from '../../../lib/testing/index.ts';
import type { ClockReading } from '../../../tools/verify-aws/app/probe.ts';
import { deploymentOf, findingOf } from './deployments.ts';

function setUp(frozenClock: 'runs' | 'stops') {
  const table = new VirtualTable();
  let environments = 0;
  const probe = table.function<object, ClockReading>(
    'probe',
    ({ clock }) => {
      const environment = `${++environments}`;
      return () => ({ environment, monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() });
    },
    { frozenClock },
  );
  const deployment = deploymentOf({ clock: table.clock });
  deployment.invoke = (_, event) => probe.invoke(event) as Promise<never>;
  const run = async () => {
    const { kind, detail } = await table.clock.run(findingOf('Clocks', deployment));
    return `${kind}: ${detail}`;
  };
  return { clock: table.clock, probe, deployment, run };
}

test.each([
  ['runs', 20_000],
  ['stops', 0],
] as const)('Clocks reports a monotonic clock that %s in a freeze', async (frozenClock, ms) => {
  expect(await setUp(frozenClock).run()).toMatch(
    new RegExp(`^holds: .* 20000 ms apart, .* moved ${ms} ms, and the wall clock 20000 ms$`),
  );
});

test.each([
  [[10_000], /^holds: .* 20000 ms apart, the monotonic clock moved 20000 ms/],
  [[10_000, 30_000, 50_000], /^skipped: .* no environment served two invocations/],
])('Clocks, if Lambda replaces the environment after %j ms: %s', async (timesMs, expected) => {
  const { clock, probe, run } = setUp('runs');
  for (const atMs of timesMs) clock.startTimer(atMs, () => probe.kill());
  expect(await run()).toMatch(expected);
});

test('Clocks does not fail with its function', async () => {
  const { deployment, run } = setUp('runs');
  deployment.invoke = () => Promise.reject(new Error('out of memory'));
  expect(await run()).toMatch(/^skipped: .* out of memory/);
});
