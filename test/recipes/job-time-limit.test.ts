import { describe, expect, test } from 'vitest';
import { once } from '../../lib/api/once.ts';
import { schedule } from '../../lib/api/schedule.ts';
import type { Timer } from '../../lib/core/util/clock.ts';
import type { Hold, Holdfast } from '../../lib/index.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { findRecipe } from './load.ts';

type Work = (signal: AbortSignal) => Promise<void>;
type Limit = (hold: Hold, work: Work, timers: object) => Promise<void>;
type Job = (holdfast: Holdfast, run: (hold: Hold) => Promise<void>) => unknown;

const withTimeLimit: Limit = ({ signal }, work, timers) =>
  findRecipe<(signal: AbortSignal, longestMs: number, work: Work) => Promise<void>>([
    'withTimeLimit',
  ])(timers)(signal, 60_000, work);

const releaseAfter: Limit = (hold, work, timers) => {
  findRecipe<(hold: Hold, longestMs: number) => void>(['releaseAfter'])(timers)(hold, 60_000);
  return work(hold.signal);
};

/** The first run hangs, and ignores its signal. Returns the signals of the runs. */
async function play(job: Job, limit: Limit): Promise<AbortSignal[]> {
  const table = new VirtualTable();
  const { holdfast, clock } = table.process('worker');
  const timers = {
    setTimeout: (callback: () => void, ms: number) => clock.startTimer(ms, callback),
    clearTimeout: (timer: Timer) => timer.cancel(),
  };
  const signals: AbortSignal[] = [];
  const work: Work = async (signal) => {
    if (signals.push(signal) === 1) await new Promise(() => {});
  };
  job(holdfast, (hold) => limit(hold, work, timers));
  await table.clock.advance(5 * 60_000);
  return signals;
}

describe.each<[string, Job]>([
  ['once', (holdfast, run) => once(holdfast, 'it', run).catch(() => once(holdfast, 'it', run))],
  ['a schedule', (holdfast, run) => schedule(holdfast, 'it', '* * * * *', run, { onError() {} })],
])('a stuck job of %s', (_, job) => {
  test('is told after its maximum time, and runs again', async () => {
    const [first, ...later] = await play(job, withTimeLimit);
    expect(first?.reason).toEqual(new Error('the job took more than 60000 ms'));
    expect(later.length).toBeGreaterThan(0);
  });

  test('hangs with the helper for locks, whose release does nothing', async () => {
    const signals = await play(job, releaseAfter);
    expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
  });
});
