/** The record of behavior beside that of the baseline. `record.slow.test.ts` keeps it true. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { recordRelease } from '../../behavior/recorder.ts';
import { formatChanged, parseRecord, RECORD_PATH } from '../../behavior/rows.ts';

test('no row of the baseline has changed', { timeout: 300_000 }, async () => {
  const released = await recordRelease('baseline');
  expect(released.length).toBeGreaterThan(3_000);
  expect(formatChanged(released, parseRecord(readFileSync(RECORD_PATH, 'utf8')))).toBe('');
});
