/** The record of behavior beside that of the baseline. `record.slow.test.ts` keeps it true. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { stretchesOf } from '../../behavior/intended/baseline.ts';
import { recordRelease } from '../../behavior/recorder.ts';
import { formatChanged, parseRecord, RECORD_PATH } from '../../behavior/rows.ts';

test('no row of the baseline has changed', { timeout: 300_000 }, async () => {
  const released = await recordRelease('baseline');
  expect(released.length).toBeGreaterThan(3_000);
  expect(formatChanged(released, parseRecord(readFileSync(RECORD_PATH, 'utf8')))).toBe('');
});

test.for(stretchesOf())(
  'no row has changed from $from to $to',
  { timeout: 600_000 },
  async ({ from, to }) => {
    expect(formatChanged(await recordRelease(from), await recordRelease(to))).toBe('');
  },
);
