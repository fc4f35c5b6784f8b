import { expect, test } from 'vitest';
import { z } from 'zod';
import { config } from '../../../../lib/config/index.ts';
import { VirtualTable } from '../../../../lib/testing/index.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

const ROLLOUT = { rollout: { steps: [{ percent: 10, forMs: 60_000 }] } };
const zeros = (length: number) => Array.from({ length }, () => 0);
let documents = 0;

/** Publishes the values. `undefined` deletes the document, and `'aborted'` is an aborted rollout. */
async function publish(values: readonly unknown[], versions = 100) {
  const stage = new Stage();
  // A process emits each warning only once, so every test needs a name of its own.
  const name = `rolled-back-${documents++}`;
  const pipeline = config(stage.process('pipeline').holdfast, name, { versions });
  for (const value of values) {
    const options = value === 'aborted' ? ROLLOUT : {};
    await stage.run(value === undefined ? pipeline.delete() : pipeline.publish(value, options));
    if (value === 'aborted') await stage.run(pipeline.rollout.abort());
  }
  const operator = stage.process('operator');
  const schema = z.unknown().refine((value) => value !== 'refused');
  const document = config(operator.holdfast, name, { schema });
  return { stage, operator, document, warnings: captureWarnings() };
}

test.each<[string, unknown[], string]>([
  ['a repeated publish', [10, 20, 0, 0], 'differs is 2.'],
  ['90 repeated publishes', [10, 20, ...zeros(90)], 'differs is 2.'],
  ['an aborted and a refused version', [20, 'aborted', 'refused', 0, 0], 'differs is 1.'],
  ['two deletions', [20, undefined, undefined], 'differs is 1.'],
  ['an earlier deletion', [20, undefined, 0, 0], 'differs is 2, which deleted'],
  ['equal versions only', [0, 0], 'no usable version'],
])('each rollback after %s keeps its target, and warns', async (_, values, advice) => {
  const { stage, document, warnings } = await publish(values);
  for (const repeats of [values.length - 1, values.length]) {
    expect(await stage.run(document.rollback())).toEqual({ version: repeats + 2 });
    expect(await stage.run(document.history({ limit: 1 }))).toMatchObject([{ repeats }]);
  }
  expect(warnings).toEqual([expect.stringContaining(advice), expect.stringContaining(advice)]);
});

test('the warning of a rollback suggests no version that was removed', async () => {
  const { stage, document, warnings } = await publish([20, ...zeros(30)], 10);
  await stage.run(document.rollback());
  expect(warnings).toEqual([expect.stringContaining('no usable version')]);
});

test.each<[string, unknown[], number | undefined]>([
  ['to other content', [20, 20, 10], undefined],
  ['that restores the order of fields', [1, { a: 1, b: 2 }, { b: 2, a: 1 }], undefined],
  ['of an aborted rollout', [20, 'aborted'], undefined],
  ['of a refused version', [20, 'refused'], undefined],
  ['to a chosen version', [20, 0, 0], 2],
])('a rollback %s does not warn', async (_, values, to) => {
  const { stage, document, warnings } = await publish(values);
  await stage.run(document.rollback({ to }));
  expect(warnings).toEqual([]);
});

test.each([
  [300, 300],
  [undefined, 2_100],
])('an outage after its write fails no rollback with timeoutMs %s', async (timeoutMs, mostMs) => {
  const { stage, operator, document, warnings } = await publish([20, 0, 0]);
  operator.isCutOff = () => document.version === 4;
  const startMs = stage.clock.monotonicMs();
  expect(await stage.run(document.rollback({ timeoutMs }))).toEqual({ version: 4 });
  expect(stage.clock.monotonicMs() - startMs).toBeLessThanOrEqual(mostMs);
  expect(warnings).toEqual([expect.stringContaining('Look in the history')]);
});

test('on a slow table, the search for the warning leaves a function its time', async () => {
  const table = new VirtualTable({ latency: { fromMs: 200, toMs: 200 } });
  const pipeline = config(table.process('pipeline').holdfast, 'alarmed');
  for (const value of [1, ...zeros(6)]) await table.clock.run(pipeline.publish(value));
  const alarm = table.function(
    'alarm',
    ({ holdfast, sleep }) =>
      holdfast.handler(async () => {
        const { version } = await config(holdfast, 'alarmed').rollback();
        await sleep(400);
        return version;
      }),
    { timeoutMs: 3_000 },
  );
  const warnings = captureWarnings();
  expect(await table.clock.run(alarm.invoke(undefined))).toBe(8);
  expect(warnings).toEqual([expect.stringContaining('Look in the history')]);
});
