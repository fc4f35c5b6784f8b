import { hashOf, mix } from '../util/hash.ts';
import type { Head, Rollout, RolloutStep, Version, VersionRef } from './rows.ts';

/** Share of the units that run the new version after `elapsedMs`, in percent. */
export function percentAfter(steps: readonly RolloutStep[], elapsedMs: number): number {
  let endMs = 0;
  for (const { percent, forMs } of steps) {
    endMs += forMs;
    if (elapsedMs < endMs) return percent;
  }
  return 100;
}

export function lengthOf(steps: readonly RolloutStep[]): number {
  return steps.reduce((sum, { forMs }) => sum + forMs, 0);
}

/** Never negative: `nowMs` can be a lower bound, but a rollout that can be read has begun. */
export function elapsedMs({ state, pausedMs, startedAt }: Rollout, nowMs: number): number {
  return state === 'paused' ? pausedMs : Math.max(0, nowMs - startedAt);
}

/** True until the last step is over. Until then, publishing needs `supersede`. */
export function isUnderWay(rollout: Rollout | undefined, nowMs: number | undefined): boolean {
  if (rollout === undefined || rollout.state === 'aborted') return false;
  if (rollout.state === 'paused' || nowMs === undefined) return true;
  return elapsedMs(rollout, nowMs) < lengthOf(rollout.steps);
}

/** The version that applies in the end: the newest, or the one before it if that was aborted. */
export function standing({ version, id, rollout }: Head): VersionRef {
  return rollout?.state === 'aborted' ? rollout.from : { version, id };
}

/** The version that the fleet ran before this one. Rollouts that never completed don't count. */
export function predecessorOf({ version, id, parent, replaces }: Version, head: Head): VersionRef {
  // 1.0.0-rc.1 doesn't write `replaces`, but the rollout of its newest version tells the same.
  const from = id === head.id ? head.rollout?.from : undefined;
  return replaces ?? from ?? { version: version - 1, id: parent };
}

/**
 * Chooses the version for a unit, such as a process or a user. The result depends only on the head,
 * the unit and the time, so every process gets the same one without talking to the others.
 *
 * A unit never returns to the old version, unless the rollout is aborted.
 *
 * @param nowMs the table's time; while it is unknown, the unit stays where it is
 * @param hasChangedOver true if the unit already ran the new version
 */
export function versionFor(
  { version, id, rollout }: Head,
  unit: string,
  nowMs: number | undefined,
  hasChangedOver = false,
): VersionRef {
  const newest = { version, id };
  if (rollout === undefined) return newest;
  if (rollout.state === 'aborted') return rollout.from;
  if (hasChangedOver) return newest;
  if (nowMs === undefined) return rollout.from;
  const percent = percentAfter(rollout.steps, elapsedMs(rollout, nowMs));
  // The version's id is the salt, so that not the same units go first in every rollout.
  return 100 * shareOf(id, unit) < percent ? newest : rollout.from;
}

/** Maps a unit to a number in [0, 1), evenly distributed and always the same. */
export function shareOf(salt: string, unit: string): number {
  // Without `mix`, units whose names differ in one digit would get neighboring numbers.
  return mix(hashOf(`${salt}\n${unit}`)) / 2 ** 32;
}

export type RolloutOrder = 'pause' | 'resume' | 'abort' | 'finish';

/** Applies an order. Returns the same object if nothing changes, `undefined` if it is finished. */
export function rolloutAfter(
  rollout: Rollout,
  order: RolloutOrder,
  nowMs: number,
): Rollout | undefined {
  const { state, pausedMs } = rollout;
  switch (order) {
    case 'finish':
      return undefined;
    case 'abort':
      return state === 'aborted' ? rollout : { ...rollout, state: 'aborted' };
    case 'pause':
      if (state !== 'running') return rollout;
      return { ...rollout, state: 'paused', pausedMs: elapsedMs(rollout, nowMs) };
    case 'resume':
      if (state !== 'paused') return rollout;
      return { ...rollout, state: 'running', startedAt: nowMs - pausedMs };
  }
}

/** Label of the process that last paused, resumed, aborted or finished the rollout, if known. */
export function rolloutChangedBy({ rollout, revision, finishedBy }: Head): string | undefined {
  // 1.0.0-rc.1 copies the previous author along with its own change.
  return rollout?.changed?.revision === revision ? rollout.changed.by : finishedBy;
}
