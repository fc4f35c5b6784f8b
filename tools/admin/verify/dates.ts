/**
 * Compares the clocks of DynamoDB's front ends, by the `Date` headers of their responses.
 *
 * A header has whole seconds, so it tells a clock's offset precisely only just before and after the
 * clock's second changes. The check therefore reads in every part of a second. It reads in bursts,
 * because single reads would all reuse one connection, and so reach one front end.
 */
import { FRONT_END_SKEW_MS } from '../../../lib/core/request/table-clock.ts';
import { sleep } from '../../../lib/core/util/clock.ts';
import { broken, type Finding, holds, skipped } from './finding.ts';
import type { Fixture } from './fixture.ts';
import { keepingViolation } from './judge-error.ts';

const SECOND_MS = 1_000;
const STEP_MS = 50;
const CONNECTIONS = 20;
const APART_MS_MAX = 2 * FRONT_END_SKEW_MS;

interface Sample {
  readonly sentMs: number;
  readonly receivedMs: number;
  readonly dateMs: number;
}

/** The clocks must agree within the bound that leases rely on. */
export async function checkDates(fixture: Fixture): Promise<Finding> {
  const samples: Sample[] = [];
  const judgeSoFar = () => {
    const finding = judgeDates(samples);
    return samples.length > 0 && finding.kind === 'broken' ? finding : undefined;
  };
  return keepingViolation(judgeSoFar, async () => {
    await collectSamples(fixture, samples);
    return judgeDates(samples);
  });
}

async function collectSamples(fixture: Fixture, samples: Sample[]): Promise<void> {
  const { clock } = fixture;
  const phasesMs = Array.from({ length: SECOND_MS / STEP_MS }, (_, step) => step * STEP_MS);
  while (phasesMs.length > 0) {
    // Take the next part of the second that has no burst yet. Fixed pauses would visit the same
    // few parts again and again if responses take, say, half a second.
    const nowMs = clock.monotonicMs() % SECOND_MS;
    const waitsMs = phasesMs.map((phaseMs) => (phaseMs - nowMs + SECOND_MS) % SECOND_MS);
    const waitMs = Math.min(...waitsMs);
    phasesMs.splice(waitsMs.indexOf(waitMs), 1);
    await sleep(clock, waitMs);
    const burst = Array.from({ length: CONNECTIONS }, () => readDate(fixture));
    samples.push(...(await Promise.all(burst)).filter((sample) => sample !== undefined));
  }
}

async function readDate(fixture: Fixture): Promise<Sample | undefined> {
  const { engine, table, clock } = fixture;
  const key = fixture.key('none');
  const sentMs = clock.monotonicMs();
  const { dateMs } = await fixture.decide(() => engine.get({ table, key, consistent: false }));
  return dateMs === undefined ? undefined : { sentMs, receivedMs: clock.monotonicMs(), dateMs };
}

function judgeDates(samples: readonly Sample[]): Finding {
  if (samples.length === 0) {
    return broken('no response has a Date header, which tells when leases end');
  }
  // Both numbers are offsets from the local clock. The fastest front end's offset is at least
  // `aheadMs`, and the slowest front end's offset is at most `behindMs`.
  const aheadMs = Math.max(...samples.map(({ dateMs, receivedMs }) => dateMs - receivedMs));
  const behindMs = Math.min(...samples.map(({ dateMs, sentMs }) => dateMs + SECOND_MS - sentMs));
  const leastMs = Math.max(0, Math.ceil(aheadMs - behindMs));
  const least = `${samples.length} responses are at least ${leastMs} ms apart`;
  if (leastMs > APART_MS_MAX) return broken(least);

  // The clocks may be further apart than that: by a round trip, because a header is stamped at an
  // unknown moment of the trip, and by one step for each clock, whose second changes between
  // bursts.
  const tripsMs = samples.map(({ sentMs, receivedMs }) => receivedMs - sentMs);
  const medianMs = tripsMs.sort((a, b) => a - b)[Math.floor(tripsMs.length / 2)] ?? 0;
  const mostMs = Math.max(leastMs, Math.ceil(aheadMs - behindMs + medianMs + 2 * STEP_MS));
  const detail = `${least}, and at most about ${mostMs} ms`;
  if (mostMs <= APART_MS_MAX) return holds(detail);
  return skipped(`${detail}, which is too imprecise for the limit of ${APART_MS_MAX} ms`);
}
