import { describe, expect, test } from 'vitest';
import { fail, PeriodicJob } from '../../support/features/periodic-job.ts';
import { load, RELEASED } from './releases.ts';

describe('a job whose instances run the latest release', () => {
  const library = load(RELEASED, '', '/schedule');

  test('holds a retry in a pause, serves it, and restarts it after a crash', async () => {
    const job = new PeriodicJob(({ count, crash }) =>
      count === 1 ? fail() : count === 2 && crash(),
    );
    await job.deploy({ library, attempts: 2 });
    await job.at(0.1, 'pause');
    await job.retry(0);
    await job.at(1.1, 'resume');
    expect(job.starts).toEqual([0]);
    await job.until(1.5);
    expect(await job.status()).toMatchObject({
      state: 'ok',
      runs: [{ outcome: 'failed' }, { outcome: 'died' }, { outcome: 'succeeded', isRetry: true }],
    });
    expect(await job.retry(0, { force: true })).toContain('its retry has succeeded');
    await job.retry(0, { again: true });
    await job.until(1.6);
    expect(job.starts).toEqual([0, 0, 0, 0]);
  });

  test('records a stuck run in words that make its retry need force', async () => {
    const job = new PeriodicJob(({ last }) => last(1));
    await job.deploy({ library, stuckAfterMs: 30_000 });
    await job.until(0.5);
    expect(await job.retry(0)).toContain('that run got stuck in web');
  });
});
