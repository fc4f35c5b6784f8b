import { expect } from 'vitest';
import type { PublishOptions } from '../../../../lib/config/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';

/** Publishes the values, and stages one more. Then tries a change, and does what its error says. */
async function followAdvice(library: Library, values: readonly string[], to?: number | 'delete') {
  const stage = new Stage(library);
  const limits = library.config<string>(stage.process('operator').holdfast, 'limits', {
    fallback: 'fallback',
  });
  for (const value of values) await stage.run(limits.publish(value));
  const rollout = { steps: [{ percent: 50, forMs: 600_000 }] };
  await stage.run(limits.publish('staged', { rollout }));
  const change = (options?: Pick<PublishOptions, 'supersede' | 'expectedVersion'>) =>
    stage.run(to === 'delete' ? limits.delete(options) : limits.rollback({ to, ...options }));
  const error = await change().catch((thrown) => thrown);
  expect(error.code).toBe('rollout-active');
  const expectedVersion = Number(/expectedVersion: (\d+)/.exec(error.message)?.[1]);
  const isAbort = error.message.includes('call rollout.abort(');
  if (isAbort) await stage.run(limits.rollout.abort({ expectedVersion }));
  else await change({ supersede: error.message.includes('supersede: true'), expectedVersion });
  return { isAbort, value: (await stage.run(limits.get({ maxAgeMs: 0 }))).value };
}

for (const [to, wanted] of [
  [1, 'good'],
  [3, 'staged'],
  ['delete', 'fallback'],
] as const) {
  guarantee(
    `during a rollout, the advice for the target ${to} leads to the value ${wanted}`,
    { without: 'every-undo-advised-to-abort' },
    async (library) => (await followAdvice(library, ['good', 'bad'], to)).value === wanted,
  );
}

for (const [values, to, wanted] of [
  [['old', 'good'], undefined, 'good'],
  [['old', 'good'], 2, 'good'],
  [[], 'delete', 'fallback'],
] as const) {
  guarantee(
    `an abort is advised where it serves the target ${to ?? 'of a plain rollback'}`,
    { without: 'no-undo-advised-to-abort' },
    async (library) => {
      const { isAbort, value } = await followAdvice(library, values, to);
      expect(value).toBe(wanted);
      return isAbort;
    },
  );
}
