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

  const tenantsOf = (count: number) =>
    Object.fromEntries(Array.from({ length: count }, (_, seats) => [`tenant-${seats}`, { seats }]));

  guarantee(
    'runs the schema a few times for hundreds of new keys',
    { without: 'update-probes-every-key' },
    async (library) => {
      let runs = 0;
      const tenant = z.object({ seats: z.number(), isBlocked: z.boolean().default(false) });
      const count = (value: unknown) => {
        runs += 1;
        return value;
      };
      const schema = z.preprocess(count, z.record(z.string(), tenant));
      const { stage, admin } = begin(library, { schema });
      await stage.run(admin.update(() => tenantsOf(500)));
      return runs <= 20;
    },
  );

  guarantee(
    'finds one misspelled key among many keys that the schema renames',
    { without: 'probes-go-to-one-name' },
    async (library) => {
      const tenant = z.object({ seats: z.number() }).transform(({ seats }) => ({ size: seats }));
      const { admin, refusalOf } = begin(library, { schema: z.record(z.string(), tenant) });
      const tenants = { ...tenantsOf(500), last: { seats: 1, isBloked: true } };
      return /last\.isBloked: the schema ignores/.test(
        await refusalOf(admin.update(() => tenants)),
      );
    },
  );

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

describe('an edit of the value of get()', () => {
  const rule = z.object({ block: z.string() });
  const schema = z.object({
    pool: z.number(),
    banner: z.string().optional(),
    bank: z.object({ host: z.string() }).optional(),
    rules: z.array(rule).optional(),
  });

  async function open(library: Library, first: Settings) {
    const world = begin(library);
    const { holdfast } = world.stage.process('page');
    await world.stage.run(world.colleague.publish(first));
    const page = library.config<Settings>(holdfast, 'settings', { schema } as object);
    const plain = library.config<Settings>(holdfast, 'settings');
    const save = (value: Settings) => world.refusalOf(page.publish(value, { expectedVersion: 1 }));
    return { ...world, holdfast, page, plain, save };
  }

  guarantee(
    'is refused if it would remove a key that the schema hides',
    {
      without: {
        'edit-drops-hidden-keys': 'refuses',
        'any-plain-read-excuses-an-edit': 'refusesBesidePlainRead',
      },
    },
    async (library) => {
      const { stage, page, plain, save } = await open(library, FIRST);
      const { value } = await stage.run(page.get());
      const isRefused = async () =>
        /payouts: the schema hides.*update\(\)/.test(await save({ ...value, pool: 1 }));
      const refuses = await isRefused();
      await stage.run(plain.get());
      return { refuses, refusesBesidePlainRead: await isRefused() };
    },
  );

  test.each<[string, Settings, Settings, RegExp]>([
    ['removes a setting that it has seen', { banner: 'sale' }, {}, /^$/],
    ['removes an object with a hidden key', { bank: { host: 'a', off: true } }, {}, /^$/],
    ['keeps a hidden key', { off: true, banner: 'sale' }, { off: true }, /^$/],
    [
      'loses a key of an object',
      { bank: { host: 'a', off: true } },
      { bank: { host: 'b' } },
      /bank\.off/,
    ],
    [
      'loses a key of a rule that has moved',
      { rules: [{ block: 'a' }, { block: 'b', off: true }] },
      { rules: [{ block: 'b' }] },
      /rules\.1\.off/,
    ],
    ['repairs a rejected version', { pool: 'many', off: true }, {}, /^$/],
  ])('that %s, saved by a process that has read nothing', async (_, stored, edited, outcome) => {
    const { save } = await open(asItIs, { pool: 1, ...stored });
    expect(await save({ pool: 2, ...edited })).toMatch(outcome);
  });

  test('may remove a hidden key after a read without a schema', async () => {
    const { stage, plain, save } = await open(asItIs, FIRST);
    await stage.run(plain.get());
    expect(await save({ pool: 1 })).toBe('');
  });

  test('is checked in a transaction too', async () => {
    const { holdfast, page, refusalOf } = await open(asItIs, FIRST);
    const committing = asItIs
      .transactions(holdfast, { tables: {} })
      .transact((tx) => tx.publish(page, { pool: 1 }, { expectedVersion: 1 }));
    expect(await refusalOf(committing)).toContain('payouts: the schema hides');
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
