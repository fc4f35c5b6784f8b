/**
 * Pauses a caller at each of its responses in turn, or aims a mishap at each of its requests, while
 * another process goes on renewing or is dead.
 */
import type { Library } from '../../mutation/load.ts';
import type { Process } from '../../support/stage/simulated-process.ts';
import { Stage } from '../../support/stage/stage.ts';
import { FAULT_NAMES } from '../faults.ts';
import { aim, atEachRequest, isJump, type Mishap, SHORT_JUMPS } from '../sweep/mishaps.ts';

export interface Cast {
  readonly lib: Library;
  readonly stage: Stage;
  readonly holder: Process;
  readonly caller: Process;
}

export interface Scene {
  /** Sets up the holder. Returns the call, which tells if it has treated the holder as alive. */
  readonly prepare: (cast: Cast) => Promise<() => Promise<boolean>>;
  /** Time from the holder's death until the call must see it. Absent if the call never does. */
  readonly goneAfterMs?: number;
  /** True if the call assumes the worst without the table's time, which a suspension costs it. */
  readonly needsTime?: boolean;
  /** The error with which a mishap may end the call, instead of a verdict. */
  readonly mayThrow?: RegExp;
}

/** Longer than a lease. A pause of a minute would make the caller forget the table's time. */
const PAUSE_MS = 50_000;

/** During `suspend`, the monotonic clock stops. */
const PAUSES = [
  ['pause', 'answers-first'],
  ['pause', 'timers-first'],
  ['suspend', 'answers-first'],
] as const;

/** How a call that doesn't retry ends after a suspension or a timeout. */
const NO_VERDICT = /^(ClockUnknown|StoreUnavailable)Error/;

/** After a far jump in its first request, a caller can't see the deaths of the last minute. */
const COLD_MISHAPS = SHORT_JUMPS;
const FAR_JUMP = 'clock set far forward';
const MISHAPS = [...FAULT_NAMES, ...SHORT_JUMPS, FAR_JUMP] as const;

interface Run {
  readonly isDead: boolean;
  /** Number of the response that waits through the pause, from 1. */
  readonly at?: number;
  readonly pause?: (typeof PAUSES)[number];
  readonly mishap?: Mishap;
  /** True if the caller makes no call just before, and so may never have seen the table's time. */
  readonly isCold?: boolean;
}

/** Returns a line for each run with a wrong verdict. */
export async function sweepPauses(lib: Library, scene: Scene): Promise<readonly string[]> {
  const wrong: string[] = [];
  for (const isDead of scene.goneAfterMs === undefined ? [false] : [false, true]) {
    const expected = isDead ? 'dead' : 'alive';
    const plain = await play(lib, scene, { isDead });
    if (plain.verdict !== expected || plain.responses === 0) {
      throw new Error(`${expected}, without a pause: ${JSON.stringify(plain)}`);
    }
    for (let at = 1; at <= plain.responses; at += 1) {
      for (const pause of PAUSES) {
        // A caller declares nobody dead if a suspension has cost it the table's time, or if its
        // check of a session has timed out.
        if (isDead && pause !== PAUSES[0]) continue;
        if (scene.needsTime && pause[0] === 'suspend') continue;
        const { verdict } = await play(lib, scene, { isDead, at, pause });
        if (pause !== PAUSES[0] && NO_VERDICT.test(verdict)) continue;
        if (verdict !== expected) wrong.push(`${expected} taken for ${verdict}: ${pause} at ${at}`);
      }
    }
  }
  return wrong;
}

/** Like {@link sweepPauses}, with one fault or one jump of the caller's clocks in each run. */
export async function sweepMishaps(lib: Library, scene: Scene, picks = () => true) {
  const wrong: string[] = [];
  let runs = 0;
  for (const isDead of scene.goneAfterMs === undefined ? [false] : [false, true]) {
    const expected = isDead ? 'dead' : 'alive';
    for (const isCold of [false, true]) {
      const plain = await play(lib, scene, { isDead, isCold });
      if (plain.verdict !== expected || plain.requests === 0) {
        throw new Error(`${expected}, without a mishap: ${JSON.stringify(plain)}`);
      }
      const names = isCold ? COLD_MISHAPS : MISHAPS;
      for (const mishap of atEachRequest(names, plain.requests).filter(picks)) {
        const { verdict } = await play(lib, scene, { isDead, isCold, mishap });
        runs += 1;
        if (scene.needsTime && isJump(mishap.name)) continue;
        if (scene.mayThrow?.test(verdict)) continue;
        // A far jump ends the holds of the caller itself.
        if (mishap.name === FAR_JUMP && verdict.startsWith('HoldEndedError')) continue;
        const when = `${mishap.name} at ${mishap.at}${isCold ? ', cold' : ''}`;
        if (verdict !== expected) wrong.push(`${expected} taken for ${verdict}: ${when}`);
      }
    }
  }
  return { runs, wrong };
}

async function play(lib: Library, scene: Scene, { isDead, at, pause, mishap, isCold }: Run) {
  const stage = new Stage(lib);
  let responses = -Infinity;
  const holder = stage.process('holder');
  const caller: Process = stage.process('caller', {
    async atTable(_, next) {
      const response = await next();
      responses += 1;
      if (pause !== undefined && responses === at) {
        const [stop, order] = pause;
        caller.clock[stop]();
        stage.clock.startTimer(PAUSE_MS, () => caller.clock.resume(order));
      }
      return response;
    },
  });
  const call = await scene.prepare({ lib, stage, holder, caller });
  if (isDead) {
    holder.die();
    await stage.advance(scene.goneAfterMs ?? 0);
  }
  // A caller that learns the time only from the old response would not notice its pause.
  if (!isCold) await stage.run(caller.holdfast.lock('earlier').explain());
  if (mishap !== undefined) await stage.run(aim(stage, caller, mishap));
  const sent = caller.sent.length;
  responses = 0;
  const verdict = await stage.run(call().then((isAlive) => (isAlive ? 'alive' : 'dead'), String));
  return { verdict, responses, requests: caller.sent.length - sent };
}
