/** The bad periods of a table: slowness, a slow tail, errors, outages, and caps. */
import type { EngineCall, ScriptedFault } from '../../../lib/testing/index.ts';
import { FAULT_NAMES, FAULTS, type FaultName } from '../faults.ts';
import type { Dice } from './dice.ts';
import type { Load } from './load.ts';
import type { World } from './world.ts';

type Condition =
  | { readonly kind: 'slow'; readonly tripMs: number; readonly spread: number }
  | { readonly kind: 'tail'; readonly share: number; readonly byMs: number }
  | {
      readonly kind: 'errors' | 'outage';
      readonly share: number;
      readonly fault: FaultName;
      readonly hits: 'all' | 'reads' | 'writes';
    }
  | { readonly kind: 'cap'; readonly writeUnitsPerSecond: number };

export type Period = Condition & {
  /** The period begins `offsetMs` after this round. Most of a quiet hour would meet no request. */
  readonly round: number;
  readonly offsetMs: number;
  /** Undefined if the period never ends. */
  readonly forMs: number | undefined;
  /** Time after which the period comes again, if it does. */
  readonly pauseMs: number | undefined;
};

const KINDS = [
  'slow',
  'slow',
  'slow',
  'outage',
  'outage',
  'outage',
  'errors',
  'errors',
  'tail',
  'cap',
] as const;
const REPEATS = 30;

function drawCondition(dice: Dice, load: Load): Condition {
  const kind = load.isCrowd && dice.chance(0.6) ? 'cap' : dice.pick(KINDS);
  switch (kind) {
    case 'slow':
      return { kind, tripMs: dice.logUniform(100, 8_000), spread: dice.logUniform(0.02, 0.9) };
    case 'tail':
      return { kind, share: dice.logUniform(0.02, 0.6), byMs: dice.logUniform(200, 8_000) };
    case 'cap': {
      const callsPerSecond = (1_000 * load.burst) / load.gapMs;
      return { kind, writeUnitsPerSecond: Math.ceil(callsPerSecond * dice.logUniform(0.2, 4)) };
    }
    default:
      return {
        kind,
        share: kind === 'outage' ? 1 : dice.logUniform(0.02, 0.8),
        fault: dice.pick(['request lost', ...FAULT_NAMES] as const),
        hits: dice.chance(2 / 3) ? 'all' : dice.pick(['reads', 'writes'] as const),
      };
  }
}

function drawPeriod(dice: Dice, load: Load): Period {
  const condition = drawCondition(dice, load);
  const isFromStart = dice.chance(0.35);
  const round = isFromStart ? 0 : Math.floor(dice.between(0, 0.7 * load.rounds));
  const offsetMs = isFromStart ? -1 : dice.pick([-1, 1]) * dice.logUniform(1, 3_000);
  if (condition.kind !== 'outage' && dice.chance(0.4)) {
    return { ...condition, round, offsetMs, forMs: undefined, pauseMs: undefined };
  }
  const spanMs = load.gapMs * load.rounds;
  const forMs = dice.chance(0.6)
    ? dice.logUniform(300, 300_000)
    : dice.logUniform(spanMs / 20, spanMs);
  const pauseMaxMs = Math.max(10 * forMs, spanMs / 2);
  const pauseMs = dice.chance(0.3) ? dice.logUniform(forMs / 3, pauseMaxMs) : undefined;
  return { ...condition, round, offsetMs, forMs, pauseMs };
}

export function drawHistory(dice: Dice, load: Load): Period[] {
  const length = dice.pick(load.isCrowd ? [0, 0, 1, 1, 2] : [0, 1, 1, 1, 1, 1, 2, 2, 2, 3]);
  return Array.from({ length }, () => drawPeriod(dice, load));
}

function injectEverywhere(
  { networks }: World,
  fault: ScriptedFault,
  matches: (call: EngineCall) => boolean,
): () => void {
  const lines = networks.map((network) => network.onEvery(fault, matches));
  return () => {
    for (const line of lines) line.end();
  };
}

/** Puts the table into a condition. Returns a function that ends the condition. */
function begin(world: World, condition: Condition): () => void {
  const { luck, table } = world;
  switch (condition.kind) {
    case 'slow': {
      const { tripMs, spread } = condition;
      world.setLatency({ fromMs: (tripMs * (1 - spread)) / 2, toMs: (tripMs * (1 + spread)) / 2 });
      return () => world.setLatency(world.usualLatency);
    }
    case 'tail': {
      const { byMs, share } = condition;
      return injectEverywhere(world, { kind: 'delay', byMs }, () => luck.chance(share));
    }
    case 'cap':
      table.capacity.capTable({ writeUnitsPerSecond: condition.writeUnitsPerSecond });
      return () => table.capacity.capTable();
    default: {
      const { fault, hits, share } = condition;
      const isHit = ({ operation }: EngineCall) =>
        hits === 'all' || /write/i.test(operation) === (hits === 'writes');
      return injectEverywhere(world, FAULTS[fault], (call) => isHit(call) && luck.chance(share));
    }
  }
}

/** Begins and ends a period at its times. `timesMs` has the time of each round of calls. */
export async function playPeriod(
  world: World,
  period: Period,
  timesMs: readonly number[],
): Promise<void> {
  const { forMs, pauseMs } = period;
  await world.sleep((timesMs[period.round] ?? 0) + period.offsetMs);
  for (let repeat = 0; repeat < REPEATS; repeat += 1) {
    const end = begin(world, period);
    if (forMs === undefined) return;
    await world.sleep(forMs);
    end();
    if (pauseMs === undefined) return;
    await world.sleep(pauseMs);
  }
}
