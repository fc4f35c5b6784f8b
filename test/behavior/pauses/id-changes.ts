/**
 * Ids rest on a slot of their own instead of a hold. Renews, releases, or loses that slot, and checks
 * that a rival who gets it uses only later timestamps than its holder has.
 */
import { sleep } from '../../../lib/core/util/clock.ts';
import type { Library } from '../../mutation/load.ts';
import type { Process } from '../../support/stage/simulated-process.ts';
import { Stage } from '../../support/stage/stage.ts';
import { FAULT_NAMES } from '../faults.ts';
import { aim, atEachRequest, type Mishap, SHORT_JUMPS } from '../sweep/mishaps.ts';

import { failsWith } from './hold-scenes.ts';

const RESERVE_MS = 6_000;
/** New, just before a renewal, and after one. */
const AGES_MS = [0, 1_900, 3_000];
const TICK_MS = 500;

/** After each, the rival must get the slot. */
const CHANGES: Record<string, (holder: Process, stage: Stage) => unknown> = {
  close: ({ holdfast }) => holdfast.close(),
  'a renewal, and then an outage': ({ network }, { clock }) =>
    clock.startTimer(RESERVE_MS / 2, () => network.isolate()),
  'a renewal, and then a long sleep'(holder, { clock }) {
    clock.startTimer(RESERVE_MS, () => holder.clock.suspend());
    clock.startTimer(3 * RESERVE_MS, () => holder.clock.resume());
  },
};

export async function sweepIdChanges(lib: Library, picks = () => true) {
  const wrong: string[] = [];
  let runs = 0;
  for (const change of Object.keys(CHANGES)) {
    for (const ageMs of AGES_MS) {
      // A release and a renewal are one request each.
      for (const mishap of atEachRequest([...FAULT_NAMES, ...SHORT_JUMPS], 1).filter(picks)) {
        const finding = await play(lib, change, ageMs, mishap);
        runs += 1;
        if (finding)
          wrong.push(`${finding}: ${change}, age ${ageMs} ms, ${mishap.name} at ${mishap.at}`);
      }
    }
  }
  return { runs, wrong };
}

async function play(lib: Library, change: string, ageMs: number, mishap: Mishap) {
  const stage = new Stage(lib);
  const [first, holder, rival] = await stage.processes('first', 'holder', 'rival');
  const open = ({ holdfast }: Process, reserveMs = RESERVE_MS) =>
    lib.ids(holdfast, 'it', { slotBits: 1, reserveMs });
  await stage.run(open(first, 600_000).ready());
  const [own, rivals] = [open(holder), open(rival)];
  await stage.run(own.ready());
  let lastMs = 0;
  const draw = () => {
    holder.clock.startTimer(TICK_MS, draw);
    try {
      lastMs = own.decode(own.next()).timeMs;
    } catch (error) {
      if (!lib.isHoldfastError(error, 'ids-exhausted')) throw error;
    }
  };
  draw();
  await stage.advance(ageMs);
  await stage.run(aim(stage, holder, mishap));
  void CHANGES[change]?.(holder, stage);
  const take = async () => {
    for (let waitedMs = 0; waitedMs < 4 * RESERVE_MS; waitedMs += TICK_MS) {
      if (!(await failsWith('slots-full', rivals.ready())))
        return rivals.decode(rivals.next()).timeMs;
      await sleep(stage.clock, TICK_MS);
    }
    return undefined;
  };
  const firstMs = await stage.run(take());
  await stage.advance(3 * RESERVE_MS);
  if (firstMs === undefined) return 'the rival never gets the slot';
  return firstMs <= lastMs && 'the timestamps of both overlap';
}
