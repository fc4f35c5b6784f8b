import { describe, expect, test } from 'vitest';
import { noteReset } from '../../../../lib/core/runtime/runtime.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { Configs } from '../../../support/features/configs.ts';

/** A process that has read 50, longer ago than its poll interval. */
async function setUp(library?: Library) {
  const configs = new Configs(library);
  const { stage } = configs;
  const [reader, admin] = await stage.processes('reader', 'admin');
  const open = () => configs.of(reader, { fallback: { uploads: 1 } });
  await configs.publishes(configs.of(admin), 50);
  const kept = open();
  await stage.run(kept.get());
  await stage.advance(10_000);
  return { configs, stage, reader, admin, open, kept };
}

describe.each([undefined, 0, 5_000])('in an outage, with the timeout %s,', (timeoutMs) => {
  guarantee(
    'a new object has the value of its process',
    { without: { 'config-kept-only-by-its-object': 'hasValue' } },
    async (library) => {
      const { configs, stage, reader } = await setUp(library);
      reader.network.isolate();
      const reading = await stage.run(
        configs
          .of(reader)
          .get({ timeoutMs })
          .catch(() => undefined),
      );
      return {
        hasValue: reading?.value.uploads === 50,
        isStale: reading?.stale === true,
        hasItsAge: Number(reading?.ageMs) > 10_000,
      };
    },
  );

  test('status has the error until the table is back', async () => {
    const { stage, reader, kept } = await setUp();
    reader.network.isolate();
    await stage.run(kept.get({ timeoutMs }));
    expect(kept.status.error).toMatchObject({ code: 'store-unavailable' });
    reader.network.heal();
    await stage.run(kept.get({ timeoutMs }));
    expect(kept.status.error).toBeUndefined();
  });

  test.each(['kept', 'new'])(
    'valueFor of %s objects waits once in a poll interval',
    async (which) => {
      const { stage, reader, open, kept } = await setUp();
      const read = () =>
        stage.run((which === 'kept' ? kept : open()).valueFor('ada', { timeoutMs }));
      reader.network.isolate();
      const startMs = stage.clock.monotonicMs();
      for (const _ of [1, 2, 3])
        expect(await read()).toEqual({ value: { uploads: 50 }, version: 1, stale: true });
      expect(stage.clock.monotonicMs() - startMs).toBe(1_000);
      reader.network.heal();
      await stage.advance(5_000);
      for (const _ of [1, 2]) expect(await read()).toEqual({ value: { uploads: 50 }, version: 1 });
    },
  );
});

test('a new object keeps the last value if only the newer version cannot be read', async () => {
  const { configs, stage, reader, admin, open } = await setUp();
  await configs.publishes(configs.of(admin), 60);
  reader.network.onEvery({ kind: 'drop' }, (call) => JSON.stringify(call).includes('version#'));
  expect(await stage.run(open().get())).toMatchObject({ value: { uploads: 50 }, stale: true });
});

test("without a value, one caller's timeout does not fail the next caller", async () => {
  const { configs, stage } = await setUp();
  const cold = stage.process('cold');
  const limits = configs.of(cold);
  cold.network.onNextRead({ kind: 'drop' });
  await expect(stage.run(limits.valueFor('ada', { timeoutMs: 0 }))).rejects.toThrow('no response');
  expect((await stage.run(limits.valueFor('ada'))).value).toEqual({ uploads: 50 });
});

test('a reset of the table ends the memory of a value, and of an outage', async () => {
  const { configs, stage, reader, kept } = await setUp();
  reader.network.isolate();
  await stage.run(kept.get());
  noteReset('memory');
  expect(kept.status.error).toBeUndefined();
  await expect(stage.run(configs.of(reader).get())).rejects.toThrow('no response');
});

test('after a reset of the table, a reader reports the same number again', async () => {
  const configs = new Configs();
  const [reader, admin] = await configs.stage.processes('reader', 'admin');
  const limits = configs.of(reader, { report: true });
  for (const uploads of [1, 2]) {
    await configs.publishes(configs.of(admin), uploads);
    await configs.stage.run(limits.get());
    expect((await configs.stage.run(configs.of(admin).converged())).outcome).toBe('converged');
    await configs.removeRows('');
    noteReset('memory');
  }
});
