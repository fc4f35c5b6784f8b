/** Reports of a Lambda function without the handler wrapper, which Lambda freezes under way. */
import { expect, test } from 'vitest';
import { config } from '../../../../lib/config/index.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

async function warningsOf({ begins = true, gapMs = 35_000, losesReports = false }) {
  const warnings = captureWarnings();
  const stage = new Stage();
  await stage.run(config(stage.process('admin').holdfast, 'limits').publish(1));
  const reader = stage.function('reader', ({ holdfast, sleep }) => {
    const limits = config(holdfast, 'limits', { report: true, pollMs: 3_600_000 });
    return async (_, context) => {
      if (begins) holdfast.beginInvocation(context);
      await limits.get();
      if (!losesReports) return;
      reader.network.isolate();
      await sleep(2_000);
    };
  });
  for (let elapsedMs = 0; elapsedMs < 150_000; elapsedMs += gapMs) {
    await stage.run(reader.invoke({}));
    await stage.advance(gapMs);
  }
  return warnings;
}

test.each([{}, { gapMs: 1_200 }, { begins: false }])(
  'a report that is frozen on a healthy table causes no warning: %j',
  async (options) => expect(await warningsOf(options)).toEqual([]),
);

test('reports that time out while the handler runs cause a warning', async () => {
  const warnings = await warningsOf({ losesReports: true });
  expect(warnings).toEqual([expect.stringContaining('miss the `report`')]);
});
