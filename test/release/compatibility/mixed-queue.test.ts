import { describe, expect, test } from 'vitest';
import { loadLibrary } from '../../mutation/load.ts';
import { HoldStage } from '../../support/features/holds.ts';
import { impatient } from '../../unit/core/hold/impatient.ts';
import { load, RELEASED } from './releases.ts';

const today = await loadLibrary();

describe.each([1, 5, 9])('among callers that time out, %i in ten of them old', (share) => {
  const previous = { ...today, Holdfast: load(RELEASED, '').Holdfast };

  test.each([
    [10, 20, 60],
    [100, 20, 1_000],
    [100, 100, 3_000],
    [60, 100, 500],
  ])('patient ones are served: %i callers, %i ms holds', async (count, holdMs, timeoutMs) => {
    const stage = new HoldStage(today);
    const start = (index: number) =>
      stage.process(`p${index}`, { library: index % 10 < share ? previous : today });
    impatient(stage, count, holdMs, timeoutMs, start);
    await stage.advance(4 * timeoutMs);
    const calls = [today, today, today, previous].map((library, index) =>
      stage
        .process(`patient${index}`, { library })
        .holdfast.lock('it')
        .using(() => index, { timeoutMs: 10_000 }),
    );
    expect(await stage.run(Promise.all(calls))).toEqual([0, 1, 2, 3]);
  });
});
