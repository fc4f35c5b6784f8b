/**
 * Measures how far a function's clocks move while Lambda has frozen it. Holdfast is safe whether
 * they run or stop, so no result fails the run.
 */
import { type Finding, holds, skipped } from '../admin/verify/finding.ts';
import type { ClockReading } from './app/probe.ts';
import type { Deployment } from './deployment.ts';

/** Far above the time of an invocation, and no longer than the check Sentinel waits anyway. */
const PAUSE_MS = 20_000;
const ATTEMPTS = 3;

export async function measureClocks(deployment: Deployment): Promise<Finding> {
  try {
    return await comparePairs(deployment);
  } catch (error) {
    deployment.signal.throwIfAborted();
    return skipped(`the clocks could not be read: ${error}`);
  }
}

async function comparePairs(deployment: Deployment): Promise<Finding> {
  const read = async () => {
    const reading = await deployment.invoke<ClockReading>('Probe', { clocks: true });
    return { ...reading, ownMs: deployment.ageMs };
  };
  let earlier = await read();
  for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
    await deployment.pause(PAUSE_MS);
    const later = await read();
    if (later.environment === earlier.environment) {
      const moved = (clock: 'ownMs' | 'monotonicMs' | 'wallMs') =>
        `${Math.round(later[clock] - earlier[clock])} ms`;
      const detail = `between two invocations of one environment, whose responses were ${moved('ownMs')} apart, the monotonic clock moved ${moved('monotonicMs')}, and the wall clock ${moved('wallMs')}`;
      return deployment.isEmulated
        ? skipped(`${detail}. An emulator freezes no function`)
        : holds(detail);
    }
    earlier = later;
  }
  return skipped(`in ${ATTEMPTS} attempts, no environment served two invocations in a row`);
}
