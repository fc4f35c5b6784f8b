import * as v from 'valibot';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { type Config, config } from '../../../../lib/config/index.ts';
import { failureOfRead } from '../../../../lib/core/table/dynamo/errors.ts';
import { guarantee } from '../../../mutation/control.ts';
import { Configs, type Limits } from '../../../support/features/configs.ts';
import { allowWarning, captureWarnings } from '../../../support/stage/warnings.ts';

const AWAY = { reason: 'unavailable', retryable: true, message: 'away' } as const;

guarantee(
  'a reader: a version that its schema rejects never becomes current',
  { without: { 'read-without-schema': 'keepsValue' } },
  async (library) => {
    allowWarning('HOLDFAST_CONFIG_REJECTED');
    const configs = new Configs(library);
    const [a, b] = await configs.stage.processes('a', 'b');
    const schema = z.object({ uploads: z.number().max(100) });
    const strict = library.config(b.holdfast, 'it', { schema });
    await configs.publishes(configs.of(a), 7);
    await configs.stage.run(strict.ready());
    await configs.publishes(configs.of(a), 1_000);
    await configs.stage.advance(20_000);
    if (strict.current.uploads !== 7 && strict.current.uploads !== 1_000) throw new Error('lost');
    return { keepsValue: strict.current.uploads === 7, keepsVersion: strict.version === 1 };
  },
);

describe('a configuration', () => {
  test('costs half a unit per poll, whatever the number of readers and watchers', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(b), 1);
    const handles = Array.from({ length: 20 }, () => configs.of(a));
    await configs.stage.run(Promise.all(handles.map((limits) => limits.ready())));
    for (const limits of handles) void limits.watch().next();
    await configs.stage.advance(100);
    configs.stage.ledger.clear();
    const reading = async () => {
      for (const limits of handles) await limits.get();
    };
    for (let second = 0; second < 60; second += 1) {
      await configs.stage.run(reading());
      await configs.stage.advance(1_000);
    }
    const { requests, readUnits } = configs.stage.ledger.bill('a');
    // Polls every 3.3 to 5 seconds, so that values are never too old for readers.
    expect(requests).toBeGreaterThanOrEqual(12);
    expect(requests).toBeLessThanOrEqual(18);
    expect(readUnits).toBe(requests / 2);
  });

  test('is deeply frozen, and the same object until it changes', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const limits = config<{ a: { b: number[] } }>(a.holdfast, 'it', { fallback: { a: { b: [] } } });
    await configs.stage.run(limits.get());
    expect(limits.current).toEqual({ a: { b: [] } });
    expect(() => limits.current.a?.b?.push(1)).toThrow(TypeError);
    await configs.stage.run(limits.publish({ a: { b: [1] } }));
    await configs.stage.run(limits.ready());
    const first = limits.current;
    expect(() => first.a?.b?.push(2)).toThrow(TypeError);
    await configs.stage.run(limits.get({ maxAgeMs: 0 }));
    expect(limits.current).toBe(first);
  });

  test('can contain bytes that its schema has decoded from text', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const schema = z.object({ key: z.string().transform((text) => Buffer.from(text, 'base64')) });
    const keys = config(a.holdfast, 'it', { schema });
    await configs.stage.run(keys.publish({ key: 'AQI=' }));
    await configs.stage.run(keys.ready());
    expect([...keys.current.key]).toEqual([1, 2]);
  });

  test('reports the age of a value, and if it may be stale', async () => {
    allowWarning('HOLDFAST_CONFIG_FALLBACK');
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    const limits = configs.of(a, { fallback: { uploads: 0 } });
    a.failing = AWAY;
    await configs.stage.run(limits.ready());
    expect(await configs.stage.run(limits.get())).toEqual({
      value: { uploads: 0 },
      version: 0,
      newestVersion: 0,
      stale: true,
      ageMs: undefined,
    });
    a.failing = undefined;
    const fresh = await configs.stage.run(limits.get({ maxAgeMs: 0 }));
    expect(fresh).toMatchObject({ value: { uploads: 0 }, version: 0, stale: false, ageMs: 10 });
    await configs.publishes(configs.of(b), 3);
    expect((await configs.stage.run(limits.get({ maxAgeMs: 0 }))).value).toEqual({ uploads: 3 });
    limits.stop();
    a.failing = AWAY;
    await configs.stage.advance(30_000);
    const stale = await configs.stage.run(limits.get());
    expect(stale).toMatchObject({ value: { uploads: 3 }, version: 1, stale: true });
    expect(stale.ageMs).toBeGreaterThan(29_000);
  });

  test.each(['access-denied', 'table-missing'] as const)(
    'reports %s even with a fallback, and keeps a value that it has',
    async (reason) => {
      const configs = new Configs();
      const [a, b] = await configs.stage.processes('a', 'b');
      const limits = configs.of(a, { fallback: { uploads: 0 } });
      a.failing = { reason, retryable: false, message: 'no' };
      await expect(configs.stage.run(limits.get())).rejects.toMatchObject({ code: reason });
      await expect(configs.stage.run(limits.ready())).rejects.toMatchObject({ code: reason });
      a.failing = undefined;
      await configs.publishes(configs.of(b), 3);
      await configs.stage.run(limits.get({ maxAgeMs: 0 }));
      a.failing = { reason, retryable: false, message: 'no' };
      const reading = await configs.stage.run(limits.get({ maxAgeMs: 0 }));
      expect(reading).toMatchObject({ value: { uploads: 3 }, stale: true });
    },
  );

  test('fails without a document and a fallback', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const limits = configs.of(a);
    await expect(configs.stage.run(limits.get())).rejects.toMatchObject({ code: 'config-missing' });
    expect(() => limits.current).toThrow(/no document, and no fallback/);
    await configs.stage.run(a.holdfast.close());
    await expect(limits.get()).rejects.toMatchObject({ code: 'closed' });
    await expect(limits.publish({ uploads: 1 })).rejects.toMatchObject({ code: 'closed' });
  });

  test('waits for a table that does not respond at first', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(b), 4);
    const limits = configs.of(a, { fallback: { uploads: 0 } });
    for (let lost = 0; lost < 2; lost += 1) a.network.onNextRead({ kind: 'drop' });
    await configs.stage.run(limits.ready());
    expect(limits.current).toEqual({ uploads: 4 });
  });

  test('polls in the background, except in Lambda mode', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const lambda = configs.stage.process('lambda', { mode: 'lambda' });
    const limits = [configs.of(a), configs.of(lambda)];
    await configs.publishes(configs.of(a), 1);
    for (const each of limits) await configs.stage.run(each.ready());
    const writer = configs.stage.process('writer');
    await configs.publishes(configs.of(writer), 2);
    await configs.stage.advance(7_000);
    expect(limits.map((each) => each.current.uploads)).toEqual([2, 1]);
    configs.stage.ledger.clear();
    await configs.stage.advance(60_000);
    expect(configs.stage.ledger.bill('lambda').requests).toBe(0);
    await configs.stage.run((limits[1] as Config<Limits>).get());
    expect(limits[1]?.current.uploads).toBe(2);
  });
});

describe.each([
  ['zod', z.object({ uploads: z.number().int().min(1), zone: z.string().default('a') })],
  [
    'valibot',
    v.object({
      uploads: v.pipe(v.number(), v.integer(), v.minValue(1)),
      zone: v.optional(v.string(), 'a'),
    }),
  ],
] as const)('a schema of %s', (_, schema) => {
  test('rejects an invalid value with its issues, and nothing is written', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const limits = config(a.holdfast, 'it', { schema });
    const refused = configs.stage.run(limits.publish({ uploads: 0 }));
    await expect(refused).rejects.toMatchObject({
      code: 'config-invalid',
      message: expect.stringMatching(/config 'it': uploads: /),
      issues: [expect.objectContaining({ message: expect.any(String) })],
    });
    expect(configs.stage.table.snapshot()).toEqual([]);
  });

  test('adds defaults to values that are read, and types them', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const limits = config(a.holdfast, 'it', { schema });
    await configs.stage.run(limits.publish({ uploads: 2 }));
    await configs.stage.run(limits.ready());
    const zone: string = limits.current.zone;
    expect([zone, limits.current.uploads]).toEqual(['a', 2]);
    const raw = await configs.stage.run(limits.history());
    expect(raw[0]?.value).toEqual({ uploads: 2 });
  });
});

describe('a fallback', () => {
  test('is visible during an outage', async () => {
    const warnings = captureWarnings();
    const { stage } = new Configs();
    const [a] = await stage.processes('a');
    a.failing = AWAY;
    const limits = config(a.holdfast, 'visible', { fallback: 1 });
    await stage.run(limits.ready());
    expect(await limits.valueFor('user')).toEqual({ value: 1, version: 0, stale: true });
    expect(limits.status).toMatchObject({ isFallback: true, error: { code: 'store-unavailable' } });
    expect(warnings).toEqual([expect.stringContaining('using the fallback')]);
  });

  test('does not hide a missing region', async () => {
    const { stage } = new Configs();
    const [a] = await stage.processes('a');
    a.failing = failureOfRead({ error: new Error('Region is missing'), table: 't', sent: false });
    const limits = config(a.holdfast, 'it', { fallback: 1 });
    await expect(stage.run(limits.ready())).rejects.toThrow('no AWS region');
    await expect(stage.run(limits.valueFor('user'))).rejects.toThrow('no AWS region');
    await expect(stage.run(limits.watch().next())).rejects.toThrow('no AWS region');
  });

  test('is not used just because the table throttles', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(b), 1);
    a.failing = { ...AWAY, reason: 'throttled' };
    const reading = configs.of(a, { fallback: { uploads: 0 } }).get();
    await configs.stage.advance(20_000);
    a.failing = undefined;
    expect(await configs.stage.run(reading)).toMatchObject({ version: 1, stale: false });
  });

  test('keeps its instances, and gives way to a document that is null', async () => {
    const { stage } = new Configs();
    const fallback = { url: new URL('https://example.com/') };
    const link = config<typeof fallback | null>(stage.process('a').holdfast, 'it', { fallback });
    await stage.run(link.ready());
    expect(link.current?.url?.host).toBe('example.com');
    await stage.run(link.publish(null));
    expect((await stage.run(link.get())).value).toBeNull();
  });
});
