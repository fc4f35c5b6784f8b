/** Which Lambda functions a wait may leave out. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { SeededRandom } from '../../../../../../lib/testing/index.ts';
import { guarantee } from '../../../../../mutation/control.ts';
import { Fleet, LIMITS, type Limits, OFF, STAGED, SWITCH_OFF, statesIn } from './fleet.ts';
import { deploy, type Read } from './functions.ts';

guarantee(
  'a reader is idle only if its next call gets the change',
  {
    without: {
      'ready-promises-another-read': 'awaitsReady',
      'every-reader-reports-a-cache-time': 'awaitsServer',
      'reported-cache-time-is-the-first': 'awaitsLongCache',
    },
  },
  async (library) => {
    const fleet = await Fleet.with();
    const reads: Record<string, Read> = {
      get: (limits) => limits.get(),
      valueFor: (limits) => limits.valueFor('ada'),
      ready: (limits) => limits.ready(),
      long: (limits) => limits.get({ maxAgeMs: 300_000 }),
      endless: (limits) => limits.get({ maxAgeMs: Infinity }),
    };
    for (const [label, read] of Object.entries(reads))
      await deploy(fleet, label, read, { library });
    await deploy(fleet, 'startup', async () => {}, {
      library,
      atStartup: (limits) => limits.get(),
    });
    const { holdfast } = fleet.process('server', { library });
    await fleet.run(library.config(holdfast, 'limits', { report: true }).get());
    const states = statesIn(await fleet.type(`${SWITCH_OFF} --timeout 10s`));
    return {
      sparesGet: states.get === 'idle',
      sparesValueFor: states.valueFor === 'idle',
      awaitsReady: states.ready === 'behind',
      awaitsStartup: states.startup === 'behind',
      awaitsServer: states.server === 'behind',
      awaitsLongCache: states.long === 'behind',
      awaitsEndlessCache: states.endless === 'behind',
    };
  },
);

test('idle functions alone confirm nothing, and readers() hides their cache time', async () => {
  const fleet = await Fleet.with();
  const invoke = await deploy(fleet, 'first', (limits) => limits.get());
  await deploy(fleet, 'second', (limits) => limits.get());
  expect((await fleet.run(fleet.begin(SWITCH_OFF), 15_000)).exitCode).toBe(3);
  expect(await invoke()).toEqual(OFF);
  expect(await fleet.type('status limits')).toMatchObject({
    exitCode: 0,
    data: { applied: 1, total: 2 },
  });
  expect((await fleet.run(fleet.colleague.readers()))[0]).not.toHaveProperty('cacheMs');
});

test('a function that has rejected an older version is not idle', async () => {
  const fleet = await Fleet.with({ ...LIMITS, uploads: 0 });
  const schema = z.object({ uploads: z.number().min(1) });
  await deploy(fleet, 'strict', (limits) => limits.get(), { schema, fallback: LIMITS });
  await deploy(fleet, 'lenient', (limits) => limits.get());
  expect(statesIn(await fleet.type(SWITCH_OFF))).toEqual({ strict: 'behind', lenient: 'idle' });
});

test.each([
  { line: 'rollback limits --to 2', quiet: 'idle' },
  { line: 'update limits uploads=10', quiet: 'idle' },
  { line: 'rollback limits --to 1', quiet: 'behind' },
  { line: 'update limits uploads=11', quiet: 'behind' },
])('after its rejection and $line, a function that runs version 2 is $quiet', async (row) => {
  const fleet = await Fleet.with({ ...LIMITS, uploads: 5 });
  await fleet.run(fleet.colleague.publish(LIMITS));
  const schema = z.object({ uploads: z.number().min(1) });
  const invoke = await deploy(fleet, 'quiet', (limits) => limits.get(), { schema });
  await fleet.run(fleet.colleague.publish({ ...LIMITS, uploads: 0 }));
  await fleet.advance(6_000);
  await invoke();
  expect(statesIn(await fleet.type(`${row.line} --timeout 10s`))).toEqual({ quiet: row.quiet });
});

test.each([
  { option: '--wait', isStuck: false, exitCode: 0, seconds: 120 },
  { option: '--wait', isStuck: true, exitCode: 3, seconds: 60 },
  { option: '--timeout 20s', isStuck: false, exitCode: 3, seconds: 20 },
  { option: '--at-least 1', isStuck: false, exitCode: 0, seconds: 60 },
  { option: '--at-least 2', isStuck: false, exitCode: 3, seconds: 60 },
  { option: '--at-least 2', isStuck: true, exitCode: 3, seconds: 60 },
  { option: '--at-least 1 --timeout 5m', isStuck: false, exitCode: 0, seconds: 120 },
])(
  'beside a cache of two minutes, $option takes $seconds s (stuck server: $isStuck)',
  async ({ option, isStuck, exitCode, seconds }) => {
    const fleet = await Fleet.with();
    await fleet.server('web');
    if (isStuck) await fleet.slowServer('stuck');
    await deploy(fleet, 'quiet', (limits) => limits.get({ maxAgeMs: 120_000 }));
    const output = await fleet.timed(`update limits payouts=false ${option}`);
    expect([output.exitCode, output.seconds]).toEqual([exitCode, expect.closeTo(seconds, -1)]);
    expect(output.text).toContain('Functions cache the old version for up to 2 min.');
    const explanations = output.text.match(/aiting for up to (130 s|5 min) in all/g) ?? [];
    expect(explanations).toHaveLength(seconds > 60 ? 1 : 0);
  },
);

test('a filled count awaits the cache of a function that has rejected another version', async () => {
  const fleet = await Fleet.with();
  await fleet.run(fleet.colleague.publish({ ...LIMITS, uploads: 99 }));
  await fleet.server('web');
  const schema = z.object({ uploads: z.number().max(50) });
  const setup = { schema, fallback: LIMITS, pollMs: 40_000, calledEveryMs: 2_000 };
  await deploy(fleet, 'old', (limits) => limits.get(), setup);
  expect((await fleet.type('update limits uploads=98 --at-least 1')).exitCode).toBe(1);
});

test("a function's cache time counts from the end of a rollout", async () => {
  const fleet = await Fleet.with();
  await deploy(fleet, 'quiet', (limits) => limits.get());
  const stateAfter = async (durationMs: number) => {
    await fleet.advance(durationMs);
    return statesIn(await fleet.type('status limits')).quiet;
  };
  await fleet.run(fleet.colleague.publish(OFF, STAGED));
  expect(await stateAfter(60_000)).toBe('behind');
  await fleet.run(fleet.colleague.rollout.finish());
  expect([await stateAfter(4_000), await stateAfter(4_000)]).toEqual(['behind', 'idle']);
});

/** Plays random changes and calls. Returns what the readers serve when version 2 is confirmed. */
async function servedWhenConfirmed(seed: number, options: string): Promise<readonly unknown[]> {
  const random = new SeededRandom(`${seed}`);
  const fleet = await Fleet.with();
  const { colleague } = fleet;
  const server = await fleet.server('web', { fallback: LIMITS });
  const calls: (() => Promise<Limits>)[] = [];
  for (const maxAgeMs of [2_000, 9_000, 20_000]) {
    calls.push(
      await deploy(fleet, `${maxAgeMs}`, (limits) => limits.get({ maxAgeMs }), {
        fallback: LIMITS,
      }),
    );
  }
  await fleet.run(colleague.publish(OFF));
  const supersede = true;
  const value = () => ({ ...LIMITS, payouts: random.chance(0.4), uploads: random.fraction() });
  const rollout = { steps: [{ percent: 50, forMs: 15_000 }] };
  const acts = [
    ...calls,
    () => fleet.run(colleague.publish(value(), { supersede })),
    () => fleet.run(colleague.publish(value(), { supersede, rollout })),
    () => fleet.run(colleague.rollback({ to: random.chance(0.3) ? 1 : 2, supersede })),
    async () => {
      const status = await fleet.run(colleague.rollout.status());
      if (status?.state === 'running') await fleet.run(colleague.rollout.abort());
    },
  ];
  const served: unknown[] = [];
  for (let step = 0; step < 15; step++) {
    await acts[Math.floor(random.between(0, acts.length))]?.();
    await fleet.advance(random.between(100, 12_000));
    if ((await fleet.type(`status limits --version 2 ${options}`)).exitCode !== 0) continue;
    served.push(server.current.payouts);
    for (const call of calls) served.push((await call()).payouts);
  }
  return served;
}

test.each([
  { options: '', values: [false] },
  // The control: this option lets readers be behind.
  { options: '--at-least 1', values: [false, true] },
])('in random histories, readers serve $values after status $options exits with 0', async (row) => {
  const served: unknown[] = [];
  for (let seed = 0; seed < 10; seed++)
    served.push(...(await servedWhenConfirmed(seed, row.options)));
  expect(new Set(served)).toEqual(new Set(row.values));
});
