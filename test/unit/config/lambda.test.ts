import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { type Config, config, type UnitReading } from '../../../lib/config/index.ts';
import {
  type HoldfastFlags,
  HoldfastProvider,
} from '../../../lib/integrations/openfeature/index.ts';
import { VirtualTable } from '../../../lib/testing/index.ts';
import { guarantee } from '../../mutation/control.ts';
import { Stage } from '../../support/stage/stage.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

type Read = (flags: Config<HoldfastFlags>) => Promise<unknown>;

const evaluate =
  (context: Record<string, string>): Read =>
  async (flags) =>
    (await new HoldfastProvider(flags).resolveStringEvaluation('is', 'error', context)).value;

const WAYS: [string, Read][] = [
  ['get', async (flags) => (await flags.get()).value.is],
  ['ready', (flags) => flags.ready().then(() => flags.current.is)],
  ['valueFor', async (flags) => (await flags.valueFor('user')).value.is],
  ['a flag', evaluate({})],
  ['a flag of a user', evaluate({ targetingKey: 'user' })],
];

async function deploy(
  read: Read,
  frozenClock: 'runs' | 'stops' = 'stops',
  library = { VirtualTable, config },
) {
  const table = new library.VirtualTable();
  const { clock } = table;
  const admin = library.config(table.process('admin').holdfast, 'flags');
  await clock.run(admin.publish({ is: 'old' }));
  const fn = table.function(
    'fn',
    ({ holdfast }) => {
      const flags = library.config<HoldfastFlags>(holdfast, 'flags', {
        fallback: { is: 'fallback' },
      });
      return holdfast.handler(() => read(flags));
    },
    { frozenClock },
  );
  const rollOut = (percent: number) =>
    clock.run(admin.publish({ is: 'new' }, { rollout: { steps: [{ percent, forMs: 20_000 }] } }));
  return { clock, admin, rollOut, network: fn.network, invoke: () => clock.run(fn.invoke({})) };
}

describe.each(WAYS)('in a function, %s', (_, read) => {
  test.each(['runs', 'stops'] as const)('keeps up if the frozen clock %s', async (frozenClock) => {
    const { clock, admin, rollOut, invoke } = await deploy(read, frozenClock);
    await rollOut(0);
    const seen: unknown[] = [];
    for (let second = 0; second < 40; second += 1) {
      seen.push(await invoke());
      await clock.advance(1_000);
    }
    expect(`${seen.join()},`).toMatch(/^(old,){20,28}(new,)+$/);
    await clock.run(admin.publish({ is: 'newest' }));
    await clock.advance(3_600_000);
    expect(await invoke()).toBe('newest');
  });

  test('is up to date although its connection broke during the freeze', async () => {
    const { clock, admin, network, invoke } = await deploy(read);
    await invoke();
    await clock.run(admin.publish({ is: 'new' }));
    await clock.advance(30_000);
    network.onNextRead({ kind: 'reject', reason: 'unavailable' });
    expect(await invoke()).toBe('new');
  });

  test('returns before the deadline during an outage, and recovers', async () => {
    captureWarnings();
    const { clock, network, invoke } = await deploy(read);
    for (const during of ['fallback', 'old']) {
      network.isolate();
      expect(await invoke()).toBe(during);
      network.heal();
      await clock.advance(10_000);
      expect(await invoke()).toBe('old');
      await clock.advance(10_000);
    }
  });
});

guarantee(
  'a thawed function keeps a user on the new side',
  { without: 'rollout-progress-forgotten' },
  async (library) => {
    const read: Read = async (flags) => (await flags.valueFor('user')).value.is;
    const { rollOut, invoke } = await deploy(read, 'stops', library);
    await rollOut(100);
    expect(await invoke()).toBe('new');
    return (await invoke()) === 'new';
  },
);

test('the age of a value includes the freeze', async () => {
  const { clock, invoke } = await deploy((flags) => flags.get({ maxAgeMs: Infinity }));
  await invoke();
  await clock.advance(3_600_000);
  expect(await invoke()).toMatchObject({ ageMs: expect.closeTo(3_600_000, -3) });
});

test('converged() and watch() end before the deadline of a function', async () => {
  const waiting = await deploy((flags) => flags.converged());
  expect(await waiting.invoke()).toMatchObject({ outcome: 'timeout' });
  const watching = await deploy(async (flags) => {
    const types: string[] = [];
    for await (const { type } of flags.watch()) types.push(type);
    return types;
  });
  expect(await watching.invoke()).toEqual(['snapshot']);
});

test('a function that rejects a version for a user aborts the rollout before it returns', async () => {
  captureWarnings();
  const table = new VirtualTable();
  const { clock } = table;
  const admin = config(table.process('admin').holdfast, 'it');
  await clock.run(admin.publish(1));
  const rollout = { steps: [{ percent: 0.001, forMs: 60_000 }], abortOnReject: true };
  await clock.run(admin.publish('two', { rollout }));
  const fn = table.function('fn', ({ holdfast }) => {
    const limit = config(holdfast, 'it', { schema: z.number() });
    return holdfast.handler(async () => (await limit.valueFor('user')).value);
  });
  expect(await clock.run(fn.invoke({}))).toBe(1);
  expect(await clock.run(admin.rollout.status())).toMatchObject({ cause: 'rejection' });
});

test('publications that a handler has not awaited fail, and do not start after a thaw', async () => {
  const outcomes: Promise<unknown>[] = [];
  const { clock, admin, invoke } = await deploy(async (flags) => {
    if (outcomes.length > 0) return flags.get({ maxAgeMs: 0 });
    const calls = [flags.publish({ is: 'a' }), flags.update(() => ({ is: 'b' })), flags.delete()];
    return outcomes.push(...calls.map((call) => call.catch(({ code }) => code)));
  });
  await invoke();
  await clock.advance(60_000);
  await invoke();
  expect(await Promise.all(outcomes)).toEqual(['closed', 'closed', 'closed']);
  expect(await clock.run(admin.history())).toHaveLength(1);
});

guarantee(
  'a read that close() cuts short does not pass an old value for a fresh one',
  { without: 'config-unfinished-read-counts-as-fresh' },
  async (library) => {
    const stage = new Stage(library);
    const { holdfast } = stage.process('fn', { mode: 'lambda' });
    const document = library.config(holdfast, 'it', { fallback: 0 });
    await stage.run(document.ready());
    await stage.run(library.config(stage.process('admin').holdfast, 'it').publish(1));
    await stage.advance(60_000);
    const [{ value, stale }] = await stage.run(
      Promise.all([document.valueFor('user'), holdfast.close()]),
    );
    expect(value).toBe(0);
    return stale === true;
  },
);

for (const frozenClock of ['runs', 'stops'] as const) {
  guarantee(
    `an answer that was frozen on its way is not fresh, if the frozen clock ${frozenClock}`,
    { without: 'config-frozen-answer-counts-as-fresh' },
    async (library) => {
      let left: Promise<unknown> | undefined;
      const read: Read = async (flags) => {
        if (left !== undefined) return left.then(async () => (await flags.get()).value.is);
        left = flags.get();
        return undefined;
      };
      const { clock, admin, invoke } = await deploy(read, frozenClock, library);
      await invoke();
      await clock.advance(60_000);
      await clock.run(admin.publish({ is: 'new' }));
      return (await invoke()) === 'new';
    },
  );
}

guarantee(
  'handlers that only refresh in the background get the document',
  { without: 'frozen-answer-dropped' },
  async (library) => {
    const read: Read = async (flags) => {
      void flags.get();
      return flags.current.is;
    };
    const { clock, invoke } = await deploy(read, 'runs', library);
    for (let count = 0; count < 4; count += 1) {
      await invoke();
      await clock.advance(60_000);
    }
    return (await invoke()) === 'old';
  },
);

test('a refresh whose request dies in a freeze reports no outage', async () => {
  const readings: Promise<UnitReading<unknown>>[] = [];
  const { clock, network, invoke } = await deploy(async (flags) => {
    if (readings.length > 0) return readings[0];
    await flags.ready();
    network.onNextRead({ kind: 'drop' });
    return readings.push(flags.get({ maxAgeMs: 0 }));
  }, 'runs');
  await invoke();
  await clock.advance(60_000);
  expect(await invoke()).toMatchObject({ stale: false });
});

test('the first get() of a function takes two round trips, and reads one version', async () => {
  const stage = new Stage();
  const admin = config(stage.process('admin').holdfast, 'limits');
  for (const uploads of [1, 2]) await stage.run(admin.publish({ uploads }));
  const startMs = stage.clock.monotonicMs();
  const { holdfast } = stage.process('function', { mode: 'lambda' });
  expect((await stage.run(config(holdfast, 'limits').get())).value).toEqual({ uploads: 2 });
  expect(stage.clock.monotonicMs() - startMs).toBe(2 * 2 * stage.travelMs);
  expect(stage.ledger.bill('function')).toEqual({ requests: 2, readUnits: 1.5, writeUnits: 0 });
});
