import { describe, expect, it } from 'vitest';
import { demand } from '../../simulation/checkers/verdict.ts';
import { runChaos } from './chaos/rounds.ts';

const PLAN = { kills: 4, stops: 2, arenas: 2 };
const TIMEOUT_MS = 120_000;

describe.concurrent('processes that are killed and stopped while they hold a lock', () => {
  it('lose no acknowledged write and land no late write', { timeout: TIMEOUT_MS }, async () => {
    const result = await runChaos(PLAN);
    for (const verdict of result.verdicts) demand(verdict, 10);
    expect(result.lateWritesKeptOut).toBe(PLAN.stops);
    expect(result.grants).toBeGreaterThanOrEqual(2 * (PLAN.kills + PLAN.stops));
    // Stopped holders wake up after their lease, and must notice that they lost the lock.
    expect(result.unnoticedLosses).toBe(0);
  });

  it('land a late write without the fence', { timeout: TIMEOUT_MS }, async () => {
    const result = await runChaos({ kills: 0, stops: 1, arenas: 1, fenced: false });
    expect(result.lateWritesKeptOut).toBe(0);
    expect(result.verdicts).toMatchObject([{ ok: false, anomaly: 'stale-write-accepted' }]);
  });
});
