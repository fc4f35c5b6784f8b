import { describe, expect, test } from 'vitest';
import { differencesOf } from '../../../../lib/config/document.ts';
import { config } from '../../../../lib/config/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { Configs, isMove } from '../../../support/features/configs.ts';
import { Call } from '../../../support/stage/call.ts';

const STEPS = [10, 20, 30, 40, 50, 60, 70, 80, 90].map((percent) => ({ percent, forMs: 60_000 }));

guarantee(
  'the history: the version that an abort would restore is never removed',
  { without: 'version-compacted-under-a-rollout' },
  async (library) => {
    const configs = new Configs(library);
    const [a, b] = await configs.stage.processes('a', 'b');
    const limits = configs.of(a, { versions: 10 });
    await configs.publishes(limits, 1);
    for (let uploads = 2; uploads <= 30; uploads += 1) {
      const options = { rollout: { steps: STEPS }, supersede: true };
      await configs.stage.run(limits.publish({ uploads }, options));
    }
    await configs.stage.run(limits.rollout.abort());
    const reading = configs.of(b, { fallback: { uploads: 0 } }).get({ maxAgeMs: 0 });
    const uploads = await configs.stage.run(reading).then(
      ({ value }) => value.uploads,
      () => 'nothing',
    );
    await configs.publishes(limits, ...Array.from({ length: 20 }, (_, index) => index));
    if (configs.rows('version#').length > 20) throw new Error('nothing is ever removed');
    return uploads === 1;
  },
);

describe('the history of a configuration', () => {
  test('shows who published each version, when and why, and the differences', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const limits = configs.of(a);
    for (const uploads of [1, 2, 3]) {
      await configs.stage.advance(10_000);
      await configs.stage.run(limits.publish({ uploads }, { by: 'ann', note: `to ${uploads}` }));
    }
    const history = await configs.stage.run(limits.history({ limit: 2 }));
    expect(history).toMatchObject([
      { version: 3, value: { uploads: 3 }, by: 'ann', note: 'to 3' },
      { version: 2, value: { uploads: 2 }, by: 'ann', note: 'to 2' },
    ]);
    const [newest, before] = history.map(({ publishedAt }) => publishedAt) as [number, number];
    expect(Math.abs(newest - before - 10_000)).toBeLessThan(2_000);
    const diff = await configs.stage.run(limits.diff(1, 3));
    expect(diff).toEqual([{ kind: 'changed', path: ['uploads'], before: 1, after: 3 }]);
    const none = configs.stage.run(limits.diff(1, 4));
    await expect(none).rejects.toMatchObject({ code: 'version-missing' });
  });

  test('keeps a number of versions, at one write each, and reports removed ones', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const limits = configs.of(a, { versions: 10 });
    const many = Array.from({ length: 30 }, (_, index) => index + 1);
    await configs.publishes(limits, 1);
    configs.stage.ledger.clear();
    await configs.publishes(limits, ...many.slice(1));
    await configs.stage.advance(1_000);
    expect(configs.rows('version#').map(({ version }) => version)).toEqual(many.slice(-10));
    // Two units for each version, and one for each of twenty that were removed.
    expect(configs.stage.ledger.bill('a').writeUnits).toBe(2 * 29 + 20);
    const history = await configs.stage.run(limits.history({ limit: 100 }));
    expect(history.map(({ version }) => version)).toEqual(many.slice(-10).reverse());
    const gone = configs.stage.run(limits.rollback({ to: 20 }));
    await expect(gone).rejects.toMatchObject({ code: 'version-missing' });
  });

  test('keeps the same number of versions of large documents', async () => {
    const configs = new Configs();
    const [a] = await configs.stage.processes('a');
    const large = config<string>(a.holdfast, 'it', { versions: 10 });
    const value = 'x'.repeat(290_000);
    for (let version = 1; version <= 40; version += 1) {
      await configs.stage.run(large.publish(value));
    }
    await configs.stage.advance(1_000);
    expect(configs.rows('version#')).toHaveLength(10);
  });

  test('removes rows that crashes have left behind', async () => {
    const configs = new Configs();
    const [a, b] = await configs.stage.processes('a', 'b');
    await configs.publishes(configs.of(a), 1);
    a.network.onNextWrite({ kind: 'drop' }, isMove);
    void new Call(configs.of(a).publish({ uploads: 9 }));
    await configs.stage.until(() => configs.rows('version#').length === 2);
    a.die();
    const limits = configs.of(b, { versions: 10 });
    await configs.publishes(limits, ...Array.from({ length: 19 }, (_, index) => index));
    await configs.stage.advance(1_000);
    expect(configs.rows('version#')).toHaveLength(10);
  });
});

describe('documents', () => {
  test('differ member by member', () => {
    const before = { same: 1, gone: 2, list: [1, 2], deep: { a: true }, kind: [1] };
    const after = { same: 1, list: [1, 3, 4], deep: { a: false }, kind: 'x', come: null };
    expect(differencesOf(before, after)).toEqual([
      { kind: 'removed', path: ['gone'], before: 2 },
      { kind: 'changed', path: ['list', 1], before: 2, after: 3 },
      { kind: 'added', path: ['list', 2], after: 4 },
      { kind: 'changed', path: ['deep', 'a'], before: true, after: false },
      { kind: 'changed', path: ['kind'], before: [1], after: 'x' },
      { kind: 'added', path: ['come'], after: null },
    ]);
    expect(differencesOf(undefined, 1)).toEqual([{ kind: 'added', path: [], after: 1 }]);
    // Every object inherits one.
    const added = { kind: 'added', path: ['constructor'], after: 1 };
    expect(differencesOf({}, { constructor: 1 })).toEqual([added]);
  });
});
