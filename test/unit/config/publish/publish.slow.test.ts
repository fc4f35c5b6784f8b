import { describe, expect, test } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import { Configs, isMove } from '../../../support/features/configs.ts';
import { Call } from '../../../support/stage/call.ts';

/** All published values, oldest first. */
async function valuesOf(configs: Configs): Promise<string> {
  const reader = configs.of(configs.stage.process('historian'));
  const history = await configs.stage.run(reader.history({ limit: 1_000 }));
  return history
    .map(({ value }) => (value as { uploads: number }).uploads)
    .reverse()
    .join();
}

guarantee(
  'publishing: two concurrent calls make two versions',
  {
    without: {
      'version-named-by-number': 'keepBothValues',
      'head-moved-back': 'getTwoNumbers',
      'version-number-taken-for-proof': 'getTwoNumbers',
    },
  },
  async (library) => {
    const configs = new Configs(library);
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(a), 0);
    await configs.stage.run(configs.of(b).get());
    const both = [configs.of(a).publish({ uploads: 1 }), configs.of(b).publish({ uploads: 2 })];
    const versions = (await configs.stage.run(Promise.all(both))).map(({ version }) => version);
    const values = await valuesOf(configs);
    return {
      getTwoNumbers: versions.sort().join() === '2,3',
      keepBothValues: ['0,1,2', '0,2,1'].includes(values),
    };
  },
);

guarantee(
  'publishing: two concurrent first calls make two versions',
  { without: 'head-begun-twice' },
  async (library) => {
    const configs = new Configs(library);
    const processes = await configs.stage.processes('a', 'b');
    const both = processes.map((process, uploads) => configs.of(process).publish({ uploads }));
    await configs.stage.run(Promise.all(both));
    return ['0,1', '1,0'].includes(await valuesOf(configs));
  },
);

guarantee(
  'publishing: a late request does not restore an old version',
  { without: 'head-moved-back' },
  async (library) => {
    const configs = new Configs(library);
    const [a, b] = await configs.stage.processes('a', 'b');
    const [mine, others] = [configs.of(a), configs.of(b)];
    await configs.publishes(mine, 1);
    a.network.onNextWrite({ kind: 'duplicate', afterMs: 60_000 }, isMove);
    await configs.publishes(mine, 2);
    await configs.publishes(others, 3);
    await configs.stage.advance(61_000);
    const { value } = await configs.stage.run(others.get({ maxAgeMs: 0 }));
    return value.uploads === 3;
  },
);

guarantee(
  'publishing: a late request does not affect a document that was removed and recreated',
  { without: 'head-known-by-revision' },
  async (library) => {
    const configs = new Configs(library);
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(a), 1);
    a.network.onNextWrite({ kind: 'duplicate', afterMs: 60_000 }, isMove);
    await configs.publishes(configs.of(a), 2);
    await configs.removeRows('');
    await configs.publishes(configs.of(configs.stage.process('c')), 3);
    await configs.stage.advance(61_000);
    const reading = configs.of(b, { fallback: { uploads: 0 } }).get({ maxAgeMs: 0 });
    const uploads = await configs.stage.run(reading).then(
      ({ value }) => value.uploads,
      () => 'nothing',
    );
    return uploads === 3;
  },
);

guarantee(
  'publishing: an acknowledged version survives the death of its publisher',
  { without: 'version-acknowledged-before-the-head' },
  async (library) => {
    const configs = new Configs(library);
    const [a] = await configs.stage.processes('a');
    await configs.publishes(configs.of(a), 1);
    // The fault is for the second version, so nothing of the first may still be on its way.
    await configs.stage.advance(1_000);
    a.network.onNextWrite({ kind: 'drop' }, isMove);
    const { version } = await configs.stage.run(configs.of(a).publish({ uploads: 2 }));
    a.die();
    await configs.stage.advance(10_000);
    expect(version).toBe(2);
    return (await valuesOf(configs)) === '1,2';
  },
);

guarantee(
  'publishing: a version that others have built on is not published again',
  { without: { 'version-overtaken-taken-for-lost': 'isPublishedOnce' } },
  async (library) => {
    const configs = new Configs(library);
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(a), 1);
    a.network.onNextWrite({ kind: 'lose-answer' }, isMove);
    const late = new Call(configs.of(a).publish({ uploads: 2 }));
    await configs.stage.advance(500);
    await configs.publishes(configs.of(b), 3, 4);
    await configs.stage.until(() => late.isOver);
    return {
      returnsItsVersion: late.result?.version === 2,
      isPublishedOnce: (await valuesOf(configs)) === '1,2,3,4',
    };
  },
);

guarantee(
  'publishing: if a version was compacted meanwhile, its outcome is unknown',
  { without: { 'version-overtaken-taken-for-lost': 'isNotPublishedAgain' } },
  async (library) => {
    const configs = new Configs(library);
    const [a, b] = await configs.stage.processes('a', 'b');
    const busy = configs.of(b, { versions: 10 });
    await configs.publishes(busy, 1);
    a.network.onNextWrite({ kind: 'lose-answer' }, isMove);
    const late = new Call(configs.of(a).publish({ uploads: 2 }));
    await configs.stage.until(() => configs.head().version === 2);
    a.clock.suspend();
    for (let uploads = 3; uploads <= 30; uploads += 1) await configs.publishes(busy, uploads);
    a.clock.resume();
    await configs.stage.until(() => late.isOver);
    const { code } = (late.error ?? {}) as { readonly code?: string };
    return {
      isUnknown: code === 'outcome-unknown',
      isNotPublishedAgain: configs.head().version === 30,
    };
  },
);

guarantee(
  'publishing: rows left by crashes do not count as versions',
  { without: { 'version-lost-taken-for-published': 'listsOnlyPublished' } },
  async (library) => {
    const configs = new Configs(library);
    const [b] = await configs.stage.processes('b');
    await configs.publishes(configs.of(b), 1);
    // Ids are random, so some rows sort before the published one and some after it.
    for (let crash = 0; crash < 6; crash += 1) {
      const a = configs.stage.process(`a${crash}`);
      await configs.stage.run(configs.of(a).get());
      a.network.onNextWrite({ kind: 'drop' }, isMove);
      void new Call(configs.of(a).publish({ uploads: 9 }));
      await configs.stage.until(() => configs.rows('version#').length === crash + 2);
      a.die();
    }
    const next = new Call(configs.of(b).publish({ uploads: 2 }));
    await configs.stage.advance(1_000);
    await configs.publishes(configs.of(b), 3);
    return {
      getsNextNumber: next.result?.version === 2,
      listsOnlyPublished: (await valuesOf(configs)) === '1,2,3',
    };
  },
);

describe('publishing', () => {
  test('takes two requests and two write units when the head is known', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const limits = configs.of(a);
    await configs.publishes(limits, 1);
    expect(configs.stage.ledger.bill('a')).toEqual({ requests: 3, readUnits: 1, writeUnits: 2 });
    configs.stage.ledger.clear();
    await configs.publishes(limits, 2, 3, 4);
    expect(configs.stage.ledger.bill('a')).toEqual({ requests: 6, readUnits: 0, writeUnits: 6 });
  });

  test.each(['drop', 'lose-answer', 'error-after'] as const)(
    'makes one version per call, with two writes, after: %s',
    async (kind) => {
      const configs = new Configs();
      const [a] = await configs.stage.processes('a');
      await configs.publishes(configs.of(a), 1);
      a.network.onNextWrite({ kind });
      expect(await configs.publishes(configs.of(a), 2)).toBe(2);
      a.network.onNextWrite({ kind }, isMove);
      expect(await configs.publishes(configs.of(a), 3)).toBe(3);
      expect(configs.rows('version#')).toHaveLength(3);
      expect(configs.head().version).toBe(3);
    },
  );

  test('reads the head first if it has not seen it for a minute', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(a), 1);
    await configs.publishes(configs.of(b), 2, 3);
    // The process uses the table meanwhile, but not this document.
    await configs.stage.advance(61_000);
    await configs.stage.run(a.holdfast.lock('another').explain());
    configs.stage.ledger.clear();
    expect(await configs.publishes(configs.of(a), 4)).toBe(4);
    expect(configs.stage.ledger.bill('a')).toEqual({ requests: 3, readUnits: 1, writeUnits: 2 });
  });

  test('refuses a wrong expected version, and reports the actual one', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(a), 1);
    await configs.publishes(configs.of(b), 2);
    const late = configs.of(a).publish({ uploads: 9 }, { expectedVersion: 1 });
    const conflict = { code: 'config-conflict', expectedVersion: 1, version: 2 };
    await expect(configs.stage.run(late)).rejects.toMatchObject(conflict);
    const first = configs.of(a).publish({ uploads: 9 }, { expectedVersion: 0 });
    await expect(configs.stage.run(first)).rejects.toMatchObject({ version: 2 });
    const third = configs.of(a).publish({ uploads: 3 }, { expectedVersion: 2 });
    expect(await configs.stage.run(third)).toEqual({ version: 3 });
    // The refused version leaves no row behind.
    expect(configs.rows('version#')).toHaveLength(3);
  });

  test('accepts one of two that expect the same version', async () => {
    const configs = new Configs();
    const processes = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(processes[0]), 1);
    const calls = processes.map(
      (process) => new Call(configs.of(process).publish({ uploads: 2 }, { expectedVersion: 1 })),
    );
    await configs.stage.until(() => calls.every(({ isOver }) => isOver));
    expect(calls.filter(({ result }) => result?.version === 2)).toHaveLength(1);
    expect(calls.filter(({ error }) => error !== undefined)).toHaveLength(1);
  });

  test('accepts the version that readers see, after a deletion and an abort', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const limits = configs.of(a, { fallback: { uploads: 0 } });
    const publishesOnTop = async (uploads: number) => {
      const { version } = await configs.stage.run(limits.get({ maxAgeMs: 0 }));
      const publishing = limits.publish({ uploads }, { expectedVersion: version });
      return (await configs.stage.run(publishing)).version;
    };
    await configs.publishes(limits, 1);
    await configs.stage.run(limits.delete());
    const deleted = await configs.stage.run(limits.get({ maxAgeMs: 0 }));
    expect(deleted).toMatchObject({ value: { uploads: 0 }, version: 2 });
    expect(await publishesOnTop(3)).toBe(3);
    const steps = [{ percent: 10, forMs: 60_000 }];
    await configs.stage.run(limits.publish({ uploads: 4 }, { rollout: { steps } }));
    await configs.stage.run(limits.rollout.abort());
    expect(await publishesOnTop(5)).toBe(5);
  });

  test('loses none of a hundred concurrent changes by ten processes', async () => {
    const configs = new Configs();
    const labels = Array.from({ length: 10 }, (_, index) => `p${index}`);
    const processes = labels.map((label) => configs.stage.process(label));
    const changes = processes.flatMap((process) =>
      Array.from({ length: 10 }, () =>
        configs.of(process).update((value) => ({ uploads: (value?.uploads ?? 0) + 1 })),
      ),
    );
    const published = await configs.stage.run(Promise.all(changes), 600_000);
    const versions = published.map(({ version }) => version).sort((one, other) => one - other);
    expect(versions).toEqual(Array.from({ length: 100 }, (_, index) => index + 1));
    const { value } = await configs.stage.run(
      configs.of(processes[0] as never).get({ maxAgeMs: 0 }),
    );
    expect(value).toEqual({ uploads: 100 });
  });

  test('makes new versions for deletions and rollbacks', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const limits = configs.of(a);
    await configs.publishes(limits, 1);
    await configs.publishes(limits, 5);
    await configs.stage.run(limits.delete({ note: 'over' }));
    await expect(configs.stage.run(limits.get({ maxAgeMs: 0 }))).rejects.toMatchObject({
      code: 'config-missing',
    });
    await configs.stage.run(limits.rollback());
    await configs.stage.run(limits.rollback({ to: 1 }));
    const history = await configs.stage.run(limits.history({ limit: 3 }));
    expect(history).toMatchObject([
      { version: 5, value: { uploads: 1 }, repeats: 1 },
      { version: 4, value: { uploads: 5 }, repeats: 2 },
      { version: 3, value: undefined, note: 'over' },
    ]);
    const missing = limits.rollback({ to: 77 });
    await expect(configs.stage.run(missing)).rejects.toMatchObject({ code: 'version-missing' });
  });

  test('takes documents of 300 KB and refuses larger ones', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const limits = configs.of(a);
    const most = 'x'.repeat(300 * 1_024 - '{"uploads":""}'.length);
    expect(await configs.stage.run(limits.publish({ uploads: most } as never))).toEqual({
      version: 1,
    });
    const tooLarge = limits.publish({ uploads: `${most}x` } as never);
    await expect(tooLarge).rejects.toMatchObject({
      code: 'config-too-large',
      message: expect.stringMatching(/at most 307200 bytes of JSON, got 307201/),
    });
    const circle: Record<string, unknown> = {};
    circle.itself = circle;
    for (const value of [{ uploads: new Date() }, { uploads: Number.NaN }, undefined, circle]) {
      await expect(limits.publish(value as never)).rejects.toThrow(/JSON value/);
    }
  });

  test('explains invalid options', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const value = { uploads: 1 };
    expect(() => configs.of(a, { pollMs: 1 })).toThrow(/pollMs: .* from 50 to/);
    expect(() => configs.of(a, { polling: 1 } as object)).toThrow(/got 'polling'/);
    expect(() => configs.of(a, { schema: {} } as object)).toThrow(/Standard Schema/);
    expect(() => configs.of(a, { versions: 9 })).toThrow(/versions: .* from 10/);
    const limits = configs.of(a);
    await expect(limits.publish(value, { note: '' })).rejects.toThrow(/note/);
    await expect(limits.publish(value, { expectedVersion: -1 })).rejects.toThrow(/from 0/);
    const weekly = { rollout: { steps: 'weekly' } } as never;
    await expect(limits.publish(value, weekly)).rejects.toThrow(/steps: .* got 'weekly'/);
    const steps = [50, 10].map((percent) => ({ percent, forMs: 1 }));
    const shrinking = limits.publish(value, { rollout: { steps } });
    await expect(shrinking).rejects.toThrow(/percent: .* from 50 to 100, got 10/);
    await expect(limits.get({ maxAgeMs: -1 })).rejects.toThrow(/maxAgeMs/);
    expect(() => limits.watch({ mode: 'all' as never })).toThrow(/'latest' or 'every'/);
    expect(() => limits.watch({ cursor: 'abc' })).toThrow(/a cursor of config 'it'/);
  });
});
