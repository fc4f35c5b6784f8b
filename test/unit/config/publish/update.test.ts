import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { type Config, config } from '../../../../lib/config/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import * as asItIs from '../../../mutation/surface.ts';
import { Stage } from '../../../support/stage/stage.ts';

type Settings = Record<string, unknown>;

const FIRST = { payouts: true, pool: 20 };
const CANARY = { payouts: true, pool: 0 };
const stepsOf = (...percents: number[]) => ({
  steps: percents.map((percent) => ({ percent, forMs: 60_000 })),
});
const switchOff = (value: Settings | undefined) => ({ ...value, payouts: false });

function begin(library: Library = asItIs, options: object = {}) {
  const stage = new Stage(library);
  const open = (label: string) =>
    library.config<Settings>(stage.process(label).holdfast, 'settings', options);
  const [admin, colleague] = [open('admin'), open('colleague')];
  const stored = async () => (await stage.run(admin.history({ limit: 1 })))[0]?.value;
  const refusalOf = (call: Promise<unknown>) => stage.run(call).then(() => '', String);
  return { stage, admin, colleague, stored, refusalOf };
}

describe('an update with supersede', () => {
  async function rollOut(library: Library, rollout = stepsOf(1)) {
    const world = begin(library);
    await world.stage.run(world.colleague.publish(FIRST));
    await world.stage.run(world.colleague.publish(CANARY, { rollout }));
    const pool = async () => ((await world.stored()) as Settings).pool;
    return { ...world, pool };
  }

  guarantee(
    'leaves out the canary',
    { without: 'urgent-update-spreads-the-canary' },
    async (library) => {
      const { stage, admin, pool } = await rollOut(library);
      await stage.run(admin.update(switchOff, { supersede: true }));
      return (await pool()) === FIRST.pool;
    },
  );

  guarantee(
    'keeps a version that has reached 100%, and a rollback returns to that',
    { without: { 'full-rollout-counts-as-canary': 'keeps' } },
    async (library) => {
      const { stage, admin, pool } = await rollOut(library, stepsOf(1, 100));
      await stage.advance(70_000);
      await stage.run(admin.update(switchOff, { supersede: true }));
      const keeps = (await pool()) === CANARY.pool;
      await stage.run(admin.rollback());
      return { keeps, returns: (await pool()) === CANARY.pool };
    },
  );

  for (const end of ['finish', 'elapse'] as const) {
    guarantee(
      `starts over if it sees the rollout ${end}`,
      { without: 'urgent-update-undoes-a-finish' },
      async (library) => {
        const { stage, admin, colleague } = await rollOut(library);
        const seen: unknown[] = [];
        const wait = () => new Promise<void>((resolve) => stage.clock.startTimer(70_000, resolve));
        const change = async (value: Settings | undefined) => {
          if (seen.push(value?.pool) === 1)
            await (end === 'finish' ? colleague.rollout.finish() : wait());
          return switchOff(value);
        };
        await stage.run(admin.update(change, { supersede: true }));
        return seen.join() === `${FIRST.pool},${CANARY.pool}`;
      },
    );
  }

  test('builds on the canary if it has a rollout itself', async () => {
    const { stage, admin, pool } = await rollOut(asItIs);
    await stage.run(admin.update(switchOff, { supersede: true, rollout: stepsOf(1) }));
    expect(await pool()).toBe(CANARY.pool);
  });
});

describe('an update', () => {
  const bank = z.object({ retries: z.number().default(3), level: z.enum(['a', 'b']).catch('a') });
  const schema = z.object({ payouts: z.boolean(), pool: z.number(), bank: bank.optional() });

  guarantee('refuses a misspelled key', { without: 'update-keeps-a-typo' }, async (library) => {
    const { stage, admin, refusalOf } = begin(library, { schema });
    await stage.run(admin.publish(FIRST));
    const refusal = await refusalOf(admin.update((value) => ({ ...value, payout: false })));
    return /payout: the schema ignores this key \(did you mean payouts\?\).*publish\(\)/.test(
      refusal,
    );
  });

  test.each([
    [{ bank: { retry: 0 } }, /bank\.retry: the schema ignores/],
    [{ bank: { level: 'c' } }, /bank\.level: .*replaces its value/],
    [{ bank: { retries: 3, level: 'a' } }, /^$/],
    [{ extra: undefined }, /^$/],
  ])('that adds %j to keys of newer code ends with %s', async (added, outcome) => {
    const { stage, admin, refusalOf } = begin(asItIs, { schema });
    await stage.run(admin.publish({ ...FIRST, newer: 1 }));
    expect(await refusalOf(admin.update((value) => ({ ...value, ...added })))).toMatch(outcome);
  });

  const [plain, explained] = [{ block: 'a' }, { block: 'b', comment: 'a crawler' }];
  test.each([
    ['removes the first rule', [explained], /^$/],
    ['puts a rule first', [{ block: 'c' }, plain, explained], /^$/],
    ['puts a misspelled rule first', [{ blok: 'c' }, plain, explained], /: rules\.0\.blok: [^;]*$/],
  ])('that %s is not blamed for the keys of the rules that move', async (_, rules, outcome) => {
    const schema = z.object({ rules: z.array(z.object({ block: z.string().optional() })) });
    const { stage, admin, refusalOf } = begin(asItIs, { schema });
    await stage.run(admin.publish({ rules: [plain, explained] }));
    expect(await refusalOf(admin.update(() => ({ rules })))).toMatch(outcome);
  });

  guarantee(
    'refuses `undefined` for a stored setting',
    { without: 'update-drops-undefined' },
    async (library) => {
      const { stage, admin, refusalOf } = begin(library);
      await stage.run(admin.publish({ routes: [{ host: 'a' }], pool: 1 }));
      const change = (value: Settings = {}) =>
        Object.assign(value, { routes: [{ host: undefined }], pool: undefined });
      return /routes\.0\.host: .*; pool: .*publish\(\)/.test(await refusalOf(admin.update(change)));
    },
  );

  test("needs all of the fallback's keys for a first version, also after a deletion", async () => {
    const fallback = { payouts: true, bank: { retries: 3, host: 'a' }, notice: undefined };
    const { stage, admin, stored, refusalOf } = begin(asItIs, { fallback });
    for (let round = 0; round < 2; round += 1) {
      const partial = admin.update((value) => ({ ...switchOff(value), bank: { retries: 0 } }));
      expect(await refusalOf(partial)).toMatch(/'settings': bank\.host: the first.*publish\(\)/);
      expect(await stored()).toBeUndefined();
      await stage.run(admin.update((value = fallback) => switchOff(value)));
      await stage.run(admin.update(() => ({ payouts: true })));
      await stage.run(admin.delete());
    }
  });

  test('refuses an `expectedVersion`, which it would not keep', async () => {
    const { admin, refusalOf } = begin();
    const options = { expectedVersion: 7, note: 'from a form' };
    expect(await refusalOf(admin.update(switchOff, options))).toContain('Pass it to publish()');
  });
});

test.each<[string, (document: Config<Settings>, options: object) => unknown]>([
  ['publish', (document, options) => document.publish({}, options)],
  ['delete', (document, options) => document.delete(options)],
  ['rollback', (document, options) => document.rollback(options)],
  ['abort', (document, options) => document.rollout.abort(options)],
  [
    'a transaction',
    (document, options) => document.transactionSteps.publish({} as never, {}, options),
  ],
])('%s refuses an `expectedVersion` that is undefined', async (_, call) => {
  const { admin } = begin();
  await expect(async () => call(admin, { expectedVersion: undefined })).rejects.toMatchObject({
    code: 'invalid-argument',
    message: expect.stringContaining('expectedVersion'),
  });
});

test('config() refuses a `schema` that is undefined', () => {
  const options: object = { schema: undefined };
  expect(() => config(new Stage().process('a').holdfast, 'it', options)).toThrow(/^schema: /);
});
