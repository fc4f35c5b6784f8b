import { describe, expect, test } from 'vitest';
import { dueAtOf, failsOnceIn, PeriodicJob } from '../../support/features/periodic-job.ts';
import { buildRelease, LATEST_RELEASE } from '../../support/git/releases.ts';
import { load } from './releases.ts';

describe('a job that is shared with the latest release', () => {
  const library = load(buildRelease(LATEST_RELEASE), '', '/schedule');

  test('runs each time once, and keeps the gaps of both releases', async () => {
    const job = new PeriodicJob(failsOnceIn(0, 5));
    await job.deploy({ library });
    await job.until(0.5);
    await job.shutDown();
    await job.until(3.1);
    await job.deploy();
    await job.until(5.5);
    await job.deploy({ library });
    await job.until(30.5);
    expect(job.starts).toEqual([0, ...Array.from({ length: 28 }, (_, at) => 3 + at)]);
    expect((await job.status()).gaps).toMatchObject([
      { reason: 'failed', from: dueAtOf(0) },
      { reason: 'skipped', from: dueAtOf(1), to: dueAtOf(2) },
      { reason: 'failed', from: dueAtOf(5) },
    ]);
  });

  test('does not repeat a retry whose success has left its history', async () => {
    const job = new PeriodicJob(failsOnceIn(0));
    await job.until(0.5);
    await job.deploy({ library });
    await job.retry(0);
    await job.until(25.5);
    expect(await job.retry(0)).toContain('the history has no such run');
    expect(job.countOf(0)).toBe(2);
  });
});
