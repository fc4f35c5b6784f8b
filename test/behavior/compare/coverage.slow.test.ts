/** A rule that no scenario reaches could change unnoticed, so the sample must run these files. */
import { expect, test } from 'vitest';
import { coverageOf } from './coverage.ts';
import { SAMPLE } from './scenario.ts';

const TIMING_FILES = [
  'lib/config/read/catch-up.ts',
  'lib/config/read/recheck.ts',
  'lib/extras/jobs/finished-work.ts',
  'lib/extras/jobs/job-runner.ts',
  'lib/extras/rate-limit/debit-writer.ts',
  'lib/extras/rate-limit/head-start.ts',
  'lib/core/request/admission.ts',
  'lib/core/request/client.ts',
  'lib/core/request/health.ts',
  'lib/core/request/hedge.ts',
  'lib/core/request/last-request.ts',
  'lib/core/request/outlast.ts',
  'lib/core/request/pacer.ts',
  'lib/core/request/request-timeout.ts',
  'lib/core/request/responsiveness.ts',
  'lib/core/request/retry-loop.ts',
  'lib/core/request/retrying-client.ts',
  'lib/core/request/round-trip.ts',
  'lib/core/request/slow-history.ts',
  'lib/core/request/timed-request.ts',
  'lib/core/util/loop-turns.ts',
  'lib/transaction/commit/conflict-backoff.ts',
];
/** The rest is for failures that the model of the table lacks, such as a mocked client. */
const SHARE_MIN = 0.8;

/** Returns each file of which the scenarios run too little, with the statements that they miss. */
async function unreachedBy(ids: readonly string[]): Promise<Record<string, string[]>> {
  const coverage = await coverageOf(ids);
  const unreached: Record<string, string[]> = {};
  for (const file of TIMING_FILES) {
    const { statements = 0, missed = [] } = coverage.get(file) ?? {};
    if (!(1 - missed.length / statements >= SHARE_MIN)) unreached[file] = missed;
  }
  return unreached;
}

test('the sample runs the files for timeouts and retries', { timeout: 600_000 }, async () => {
  expect(await unreachedBy(SAMPLE)).toEqual({});
});

test('one plain scenario does not reach hedges, rechecks, head starts, or the queue', async () => {
  const files = Object.keys(await unreachedBy(['sequence/1/0']));
  expect(files.join()).toMatch(/recheck.*head-start.*admission.*hedge.*last-request.*loop-turns/);
});
