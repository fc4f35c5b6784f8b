import { expect, test } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import * as asItIs from '../../../mutation/surface.ts';
import { Stage } from '../../../support/stage/stage.ts';

/** Publishes each value. A number is a rollback to that version, and `undefined` a deletion. */
async function after(history: readonly unknown[], library: Library = asItIs) {
  const stage = new Stage(library);
  const open = (label: string) => library.config(stage.process(label).holdfast, 'it');
  const [pipeline, operator] = [open('pipeline'), open('operator')];
  for (const step of history) {
    if (typeof step === 'number') await stage.run(pipeline.rollback({ to: step }));
    else await stage.run(step === undefined ? pipeline.delete() : pipeline.publish(step));
  }
  /** Returns the value after a rollback, or the error. */
  const rollBack = (options = {}) =>
    stage.run(operator.rollback(options)).then(
      () => operator.current,
      (error: unknown) => error,
    );
  return { stage, pipeline, rollBack };
}

guarantee(
  'a second rollback is refused',
  { without: 'second-rollback-goes-ahead' },
  async (library) => {
    const { rollBack } = await after(['good', 'bad'], library);
    expect(await rollBack()).toBe('good');
    return library.isHoldfastError(await rollBack(), 'config-conflict');
  },
);

guarantee(
  'a deployment that is repeated can roll back again',
  { without: 'repeated-deployment-cannot-roll-back' },
  async (library) =>
    (await (await after(['good', 'bad', 1, 'bad'], library)).rollBack()) === 'good',
);

guarantee(
  'a launch that fails again after a repair by hand is rolled back',
  { without: 'second-launch-cannot-roll-back' },
  async (library) =>
    (await (await after(['off', 'on', 'off', 'on'], library)).rollBack()) === 'off',
);

guarantee(
  'a rollback after the second repair by hand is refused',
  { without: 'second-repair-is-rolled-back' },
  async (library) => {
    const { rollBack } = await after(['off', 'on', 'off', 'on', 'off'], library);
    return library.isHoldfastError(await rollBack(), 'config-conflict');
  },
);

test('a rollback is refused if the first of many switches is too far back to tell', async () => {
  const { rollBack } = await after(Array.from({ length: 14 }, (_, n) => (n % 2 ? 'on' : 'off')));
  expect(await rollBack()).toMatchObject({ code: 'config-conflict' });
});

test.each<[string, unknown[], unknown[]]>([
  ['a rollback', ['old', 'good', 'bad', 2], ['good', 'bad', 'old']],
  ['a repair by hand', ['good', 'bad', 'good'], ['good', 'bad']],
  ['a repair in another order', [{ a: 1, b: 1 }, 'bad', { b: 1, a: 1 }], [{ a: 1, b: 1 }, 'bad']],
  ['a rollback that went further', ['good', 'bad', 'worse', 2, 1], ['good', 'bad']],
  ['a second incident', ['old', 'good', 'bad', 2, 'worse', 4], ['good', 'worse', 'old']],
])('after %s, the refusal names a `to` for each meaning', async (_, history, meanings) => {
  const { rollBack } = await after(history);
  const { message } = (await rollBack()) as Error;
  const reached: unknown[] = [];
  for (const [, to] of message.matchAll(/`to: (\d+)`/g))
    reached.push(await rollBack({ to: Number(to) }));
  expect(reached).toEqual(meanings);
});

test.each<[string, unknown[], object]>([
  ['with `expectedVersion`', ['other', 'wanted', 1], { expectedVersion: 3 }],
  ['of a third launch', ['wanted', 'on', 'wanted', 'on', 'wanted', 'on'], {}],
  ['of a launch after a rollback and a repair', ['wanted', 'on', 1, 'on', 'wanted', 'on'], {}],
  ['of a deletion', ['wanted', undefined], {}],
  ['of a new version after a rollback', ['wanted', 'bad', 1, 'worse'], {}],
  ['of a rollback that has undone a rollback', ['wanted', 'bad', 1, 2], {}],
])('a rollback %s goes ahead', async (_, history, options) => {
  expect(await (await after(history)).rollBack(options)).toBe('wanted');
});

test('a staged repair counts once it has ended, and not after its abort', async () => {
  const { stage, pipeline, rollBack } = await after(['first', 'second']);
  await stage.run(
    pipeline.publish('first', { rollout: { steps: [{ percent: 1, forMs: 5_000 }] } }),
  );
  await stage.advance(10_000);
  expect(await rollBack()).toMatchObject({ code: 'config-conflict', version: 3 });
  await stage.run(pipeline.rollout.abort());
  expect(await rollBack()).toBe('second');
});
