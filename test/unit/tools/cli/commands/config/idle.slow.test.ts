/** Which Lambda functions a wait may leave out. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { Config, ConfigOptions } from '../../../../../../lib/config/index.ts';
import { SeededRandom } from '../../../../../../lib/testing/index.ts';
import { guarantee } from '../../../../../mutation/control.ts';
import type { Library } from '../../../../../mutation/load.ts';
import * as asItIs from '../../../../../mutation/surface.ts';
import {
  Fleet,
  LIMITS,
  type Limits,
  OFF,
  reporting,
  STAGED,
  SWITCH_OFF,
  statesIn,
} from './fleet.ts';

type Read = (limits: Config<Limits, unknown>) => Promise<unknown>;

interface Setup extends ConfigOptions<Limits> {
  readonly library?: Library;
  readonly atStartup?: Read;
}

/** Deploys a function, and calls it once. Returns a further call, which resolves to its value. */
async function deploy(
  fleet: Fleet,
  label: string,
  read: Read,
  setup: Setup = {},
): Promise<() => Promise<Limits>> {
  const { library = asItIs, atStartup, ...options } = setup;
  const { holdfast } = fleet.process(label, { mode: 'lambda', library });
  const limits = library.config(holdfast, 'limits', reporting(options));
  if (atStartup) await fleet.run(atStartup(limits));
  const handler = holdfast.handler(async (_event: object, _context: object) => {
    await read(limits);
    return limits.current;
  });
  const invoke = () => fleet.run(handler({}, { getRemainingTimeInMillis: () => 30_000 }));
  await invoke();
  return invoke;
}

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
      acknowledge: (limits) => limits.acknowledge(),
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
      awaitsAcknowledge: states.acknowledge === 'behind',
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
