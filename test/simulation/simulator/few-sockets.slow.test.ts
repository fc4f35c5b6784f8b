import { describe, expect, test } from 'vitest';
import { nextTick } from '../../../lib/core/util/event-loop.ts';
import { QUEUEING, type QueueingName, withFewSockets } from './catalogue.ts';
import { runOptions } from './failure.ts';
import { runSeed } from './run.ts';
import { count, emptyTally } from './tally.ts';

const SEEDS = 2;

/** Minimum counts of events in all seeds together, about half of the actual numbers. */
const TRAFFIC: Readonly<Record<QueueingName, Readonly<Record<string, number>>>> = {
  lock: { queued: 30, grants: 25 },
  holdings: { queued: 60, grants: 60, atOnce: 3 },
  'kept-names': { queued: 80, grants: 40 },
  permits: { queued: 70, grants: 50 },
  claims: { queued: 25, unsent: 2, grants: 30 },
  once: { queued: 50, runs: 5, results: 35 },
  'rate-limit': { queued: 70, grants: 60 },
  transactions: { queued: 400, committed: 90 },
};

function run(name: QueueingName, seed: number): ReturnType<typeof runSeed> {
  return runSeed({ seed, operations: 600, workload: (random) => withFewSockets(random, name) });
}

describe('with two or three sockets', { timeout: 120_000 }, () => {
  test.each(QUEUEING)('calls of workload %s wait, and pass its checks', async (name) => {
    const tally = emptyTally();
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const report = await run(name, seed);
      expect(report.failure, `seed ${seed}`).toBeUndefined();
      count(tally, report);
    }
    for (const [event, least] of Object.entries(TRAFFIC[name])) {
      expect(tally.traffic[event], event).toBeGreaterThanOrEqual(least);
    }
  });

  test('parallel transactions give the same trace, whatever has run before', async () => {
    const options = runOptions({ workload: 'few-sockets', seed: 550, operations: 600 });
    const hashes = new Set<string>();
    for (let round = 0; round < 16; round += 1) {
      for (let tick = 0; tick < round; tick += 1) await nextTick();
      hashes.add((await runSeed({ ...options, eventsMax: 1_000 })).hash);
    }
    expect(hashes.size).toBe(1);
  });
});
