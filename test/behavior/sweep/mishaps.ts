/** What can happen at one request of a call: a fault of the table, or a jump of the caller's clocks. */
import type { Process } from '../../support/stage/simulated-process.ts';
import type { Stage } from '../../support/stage/stage.ts';
import { FAULTS, type FaultName } from '../faults.ts';

/** Long enough to cost a process the table's time, and too short to cost it a hold. */
export const JUMP_MS = 3_000;

const JUMPS = {
  'clock set forward': ({ clock }) => clock.stepWall(JUMP_MS),
  'clock set back': ({ clock }) => clock.stepWall(-JUMP_MS),
  'clock set far forward': ({ clock }) => clock.stepWall(7_200_000),
  sleep({ clock }, stage) {
    clock.suspend();
    stage.clock.startTimer(JUMP_MS, () => clock.resume('answers-first'));
  },
} as const satisfies Record<string, (process: Process, stage: Stage) => void>;

type JumpName = keyof typeof JUMPS;

export type MishapName = FaultName | JumpName;

/** All but the far one, which rightly ends the caller's own holds. */
export const SHORT_JUMPS: readonly JumpName[] = ['clock set forward', 'clock set back', 'sleep'];

export interface Mishap<Name = MishapName> {
  readonly name: Name;
  /** Number of the request of the call, from 1. A jump at 0 precedes the call. */
  readonly at: number;
}

export function isJump(name: string): name is JumpName {
  return name in JUMPS;
}

/** Returns each mishap at each request, and each jump also before the first. */
export function atEachRequest<Name extends string>(
  names: readonly Name[],
  requests: number,
): Mishap<Name>[] {
  return Array.from({ length: requests + 1 }, (_, at) => names.map((name) => ({ name, at })))
    .flat()
    .filter(({ name, at }) => at > 0 || isJump(name));
}

/** Runs `strike` once, just after the process has sent that many more requests. */
export function afterRequest(stage: Stage, process: Process, at: number, strike: () => void): void {
  const due = process.sent.length + at;
  // This line matches no request, and only watches them.
  process.network.onNext(FAULTS['request lost'], () => {
    if (process.sent.length === due) stage.clock.startTimer(0, strike);
    return false;
  });
}

/** Aims a mishap at the call that the process makes as soon as this has resolved. */
export async function aim(stage: Stage, process: Process, { name, at }: Mishap): Promise<void> {
  if (!isJump(name)) {
    const due = process.sent.length + at;
    process.network.onNext(FAULTS[name], () => process.sent.length === due);
  } else if (at > 0) {
    afterRequest(stage, process, at, () => JUMPS[name](process, stage));
  } else {
    JUMPS[name](process, stage);
    await new Promise<void>((awake) => process.clock.deliver(awake));
  }
}
