import { type } from 'arktype';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { sleep } from '../../../../../lib/core/util/clock.ts';
import type { StandardSchema } from '../../../../../lib/core/util/standard-schema.ts';
import { VirtualClock } from '../../../../../lib/testing/virtual-clock.ts';
import * as asItIs from '../../../../../tools/admin/schemas/judge-change.ts';
import { Validator } from '../../../../../tools/admin/schemas/validator.ts';
import { type Bug, loadWithBug } from './with-bug.ts';

const clock = new VirtualClock();

/** Returns the findings, without empty lists. */
async function judge(schema: StandardSchema, change: asItIs.Change, bug?: Bug) {
  const { judgeChange } = bug ? await loadWithBug<typeof asItIs>('judge-change.ts', bug) : asItIs;
  const findings = await clock.run(judgeChange(new Validator(schema, clock), change));
  return Object.fromEntries(Object.entries(findings).filter(([, found]) => found.length > 0));
}

const changing = (before: object, part: object) => ({ before, after: { ...before, ...part } });
const about = (text: string) => [expect.stringContaining(text)];
const GOOD = {
  payouts: true,
  uploads: 5,
  pool: { min: 1, max: 9 },
  plans: { a: 1 },
  ports: [80],
  ttl: 1,
};
const isOrdered = ({ min, max }: { min: number; max: number }) => min <= max;

const ZOD = z.object({
  payouts: z.boolean(),
  uploads: z.number().min(1),
  pool: z.object({ min: z.number(), max: z.number() }).refine(async (pool) => isOrdered(pool)),
  plans: z.record(z.string(), z.number()),
  ports: z.array(z.number()),
  ttl: z.union([z.number(), z.object({ days: z.number() })]),
  banner: z.string().nullable().optional(),
});
const VALIBOT = {
  payouts: v.boolean(),
  uploads: v.pipe(v.number(), v.minValue(1)),
  pool: v.pipeAsync(
    v.object({ min: v.number(), max: v.number() }),
    v.checkAsync(async (pool) => isOrdered(pool)),
  ),
  plans: v.record(v.string(), v.number()),
  ports: v.array(v.number()),
  ttl: v.union([v.number(), v.object({ days: v.number() })]),
  banner: v.nullish(v.string()),
};
const ARKTYPE = type({
  payouts: 'boolean',
  uploads: 'number >= 1',
  pool: type({ min: 'number', max: 'number' }).narrow(isOrdered),
  plans: { '[string]': 'number' },
  ports: 'number[]',
  ttl: type('number').or({ days: 'number' }),
  'banner?': 'string | null',
});

describe.each<[string, StandardSchema, StandardSchema, StandardSchema]>([
  ['zod', ZOD, ZOD.strict(), ZOD.loose()],
  ['valibot', v.objectAsync(VALIBOT), v.strictObjectAsync(VALIBOT), v.looseObjectAsync(VALIBOT)],
  ['ArkType', ARKTYPE.onUndeclaredKey('delete'), ARKTYPE.onUndeclaredKey('reject'), ARKTYPE],
])('a change under a schema of %s', (_, schema, strict, loose) => {
  it.each([
    { payouts: false },
    { plans: { a: 1, 'b.c': 2 } },
    { ports: [80, 443] },
    { ttl: { days: 2 } },
    { banner: null },
  ])('may set %j', async (part) => {
    expect(await judge(schema, changing(GOOD, part))).toEqual({});
  });

  it.each([
    ['uploads', { uploads: 0 }],
    ['pool', { pool: { min: 10, max: 9 } }],
    ['plans.b', { plans: { b: '2' } }],
    ['ports.1', { ports: [80, '443'] }],
    ['ttl', { ttl: 'long' }],
  ])('is refused for a wrong %s', async (path, part) => {
    expect(await judge(schema, changing(GOOD, part))).toEqual({ mistakes: about(`${path}: `) });
  });

  it('inherits nothing if it is the first version', async () => {
    expect(await judge(schema, { before: undefined, after: GOOD })).toEqual({});
    expect(Object.keys(await judge(schema, { before: undefined, after: {} }))).toEqual([
      'mistakes',
    ]);
  });

  it('is refused for a misspelled key, unless readers get unknown keys', async () => {
    const change = changing(GOOD, { payout: false });
    expect(await judge(schema, change)).toEqual({
      mistakes: ['payout: the schema ignores this key (did you mean payouts?)'],
    });
    expect(await judge(strict, change)).toEqual({ mistakes: about('payout: ') });
    expect(await judge(loose, change)).toEqual({});
  });

  it('may keep, change, or roll back to a retired key', async () => {
    const old = { ...GOOD, retired: 1 };
    expect(await judge(schema, changing(old, { retired: 2 }))).toEqual({});
    expect(await judge(schema, { before: GOOD, after: old, isRollback: true })).toEqual({});
    expect(await judge(strict, changing(old, { uploads: 6 }))).toEqual({
      inherited: about('retired: '),
    });
  });

  it('is not blamed for an older issue, but for its own beside it', async () => {
    const { uploads: _uploads, ...old } = GOOD;
    const inherited = about('uploads: ');
    expect(await judge(schema, changing(old, { payouts: false }))).toEqual({ inherited });
    expect(await judge(schema, changing(old, { payouts: 'no' }))).toEqual({
      inherited,
      mistakes: about('payouts: '),
    });
  });
});

describe('an older issue', () => {
  const file = 'inherited-issues.ts';

  it('does not excuse another wrong value in its place', async () => {
    const change = changing({ ...GOOD, uploads: 0 }, { uploads: -1 });
    expect(await judge(ZOD, change)).toEqual({ mistakes: about('uploads') });
    const bug = { file, find: ' && isUnaffected(old, now)', replace: '' };
    expect(await judge(ZOD, change, bug)).toEqual({ inherited: about('uploads') });
  });

  it('of the whole document lets a switch through, but no other value', async () => {
    const schema = ZOD.refine(({ uploads }) => uploads < 3, 'too many');
    expect(await judge(schema, changing(GOOD, { payouts: false }))).toEqual({
      inherited: ['too many'],
    });
    expect(await judge(schema, changing(GOOD, { uploads: 4 }))).toEqual({ mistakes: ['too many'] });
  });

  it('is not assumed where a switch makes an unchanged value wrong', async () => {
    const schema = ZOD.refine(({ payouts, banner }) => payouts || banner, { path: ['banner'] });
    const change = changing(GOOD, { payouts: false });
    expect(await judge(schema, change)).toEqual({ mistakes: about('banner') });
    const bug = { file, find: 'known.has(line) && ', replace: '' };
    expect(await judge(schema, change, bug)).toEqual({ inherited: about('banner') });
  });

  it('lets one of two unknown keys be removed from a strict object', async () => {
    const change = { before: { a: 1, b: 1 }, after: { b: 1 } };
    expect(await judge(z.strictObject({}), change)).toEqual({ inherited: ['b: Unrecognized key'] });
    const bug = { file, find: '!Array.isArray(keys)', replace: 'true' };
    expect(await judge(z.strictObject({}), change, bug)).toEqual({ mistakes: about('"b"') });
  });
});

describe('a new key', () => {
  const renaming = z
    .object({ seconds: z.number().default(5) })
    .transform(({ seconds }) => ({ ms: 1_000 * seconds }));

  it('passes if a transform renames it', async () => {
    expect(await judge(renaming, changing({}, { seconds: 5 }))).toEqual({});
  });

  it('is refused if a transform only computes it', async () => {
    const change = changing({}, { ms: 1 });
    expect(await judge(renaming, change)).toEqual({ mistakes: about('ms: the schema ignores') });
    const bug = {
      file: 'lib/config/publish/ignored-keys.ts',
      find: 'isOpaque(kept)',
      replace: 'kept !== undefined',
    };
    expect(await judge(renaming, change, bug)).toEqual({});
  });

  it('is refused if a fallback replaces its value, and warns if it equals the fallback', async () => {
    const schema = z.object({ level: z.enum(['info', 'debug']).catch('info') });
    const set = (level: string) => judge(schema, changing({}, { level }));
    expect(await set('debug')).toEqual({});
    expect(await set('debgu')).toEqual({ mistakes: about('replaces its value') });
    expect(await set('info')).toEqual({ warnings: about('without the key too') });
  });

  it('passes if it becomes a date, a set, or a URL', async () => {
    const schema = z.object({
      at: z.coerce.date(),
      ids: z.array(z.number()).transform((ids) => new Set(ids)),
      url: z.string().transform((url) => new URL(url)),
    });
    const after = { at: '2030-01-01', ids: [1], url: 'https://example.com' };
    expect(await judge(schema, { before: undefined, after })).toEqual({});
  });

  it('is refused inside an array if its branch of a union lacks it', async () => {
    const rule = z.discriminatedUnion('kind', [
      z.object({ kind: z.literal('all') }),
      z.object({ kind: z.literal('some'), percent: z.number() }),
    ]);
    const after = ['some', 'all'].map((kind) => ({ kind, percent: 5 }));
    expect(await judge(z.array(rule), { before: [], after })).toEqual({
      mistakes: about('1.percent: '),
    });
  });

  it('is probed first if the output lacks it, because time may run out', async () => {
    const slow = ZOD.superRefine(async () => void (await sleep(clock, 700)));
    expect(await judge(slow, { before: undefined, after: { ...GOOD, typo: 1 } })).toEqual({
      mistakes: about('typo: '),
      warnings: about('no time to check'),
    });
  });
});

describe('an object with a default', () => {
  const flags = z.record(z.string(), z.boolean()).default({ search: true, pay: true });

  it('may be stored with one key changed', async () => {
    const copied = [{ path: ['flags'], value: { search: true, pay: true } }];
    const change = { ...changing({}, { flags: { search: false, pay: true } }), copied };
    expect(await judge(z.object({ flags }), change)).toEqual({});
  });

  it('is not stored if a transform would convert its values twice', async () => {
    const ms = z.number().transform((seconds) => 1_000 * seconds);
    const schema = z.object({ wait: z.object({ a: ms, b: ms }).prefault({ a: 1, b: 1 }) });
    const copied = [{ path: ['wait'], value: { a: 1_000, b: 1_000 } }];
    const change = { ...changing({}, { wait: { a: 2, b: 1_000 } }), copied };
    expect(await judge(schema, change)).toEqual({ mistakes: about("its default can't be stored") });
    const bug = { file: 'lost-defaults.ts', find: 'valueAt(again.value, path)', replace: 'value' };
    expect(await judge(schema, change, bug)).toEqual({});
  });

  it('is not replaced by a bare parent behind a transform', async () => {
    const schema = z.object({ flags }).transform((all) => ({ features: all.flags }));
    const change = { ...changing({}, { flags: { search: false } }), created: [['flags']] };
    expect(await judge(schema, change)).toEqual({ mistakes: about('may replace a default') });
    expect(await judge(z.object({ flags: flags.unwrap().optional() }), change)).toEqual({});
    const bug = {
      file: 'lost-defaults.ts',
      find: '!isPlainObject(valueAt(output, path)) ||',
      replace: '',
    };
    expect(await judge(schema, change, bug)).toEqual({});
  });
});

describe.each([
  ['throws', () => Promise.reject(new Error('no database')), 'no database'],
  ['never answers', () => new Promise<boolean>(() => {}), 'more than 5 seconds'],
])('a refinement that %s', (_, fail, cause) => {
  const schema = v.pipeAsync(
    v.number(),
    v.checkAsync(async (value) => value === 1 || fail()),
  );

  it('only for the new value refuses the change', async () => {
    const change = { before: 1, after: 2 };
    expect(await judge(schema, change)).toEqual({ mistakes: about(cause) });
    const bug = {
      file: 'judge-change.ts',
      find: ' && result.failure === earlier?.failure',
      replace: '',
    };
    expect(Object.keys(await judge(schema, change, bug))).toEqual(['broken']);
  });

  it('for the current version too is a broken check', async () => {
    expect(await judge(schema, { before: 3, after: 2 })).toEqual({
      broken: expect.stringContaining(cause),
    });
  });
});
