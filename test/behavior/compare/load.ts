/** Who calls, how often, and with which time limits. */
import type { Dice } from './dice.ts';

export interface Load {
  /** Timeout of the functions, or undefined for services. */
  readonly lambdaMs: number | undefined;
  readonly frozenClock: 'runs' | 'stops' | undefined;
  /** Number of services, or of functions. A function has an environment for each call at once. */
  readonly processes: number;
  /** True for hundreds of calls, on a table that is often too small for them. */
  readonly isCrowd: boolean;
  /** Mean time between two rounds of calls. Arrivals don't wait for answers. */
  readonly gapMs: number;
  readonly isRegular: boolean;
  readonly rounds: number;
  /** Calls in each round. */
  readonly burst: number;
  /** Mean travel time in each direction, on a healthy table. */
  readonly wayMs: number;
  readonly timeoutMs: number | undefined;
  /** Time after which a call's signal aborts. */
  readonly signalMs: number | undefined;
  /** Time after which a failed event is delivered again. */
  readonly againMs: number | undefined;
  /** Share of the events that are delivered twice anyway. */
  readonly duplicates: number | undefined;
  /**
   * Size of each process's pool. Without a pool, the library counts no iterations of the event
   * loop.
   */
  readonly sockets?: number;
  /** Longest step of the synchronous work that keeps blocking a service's event loop. */
  readonly blockMs?: number;
}

/** The loads that make sense for a program. */
export interface LoadLimits {
  readonly needsService?: boolean;
  readonly needsFunction?: boolean;
  readonly isRedelivered?: boolean;
  /** Bounds the arrivals of a program that polls all the time, whose idle hours are costly to run. */
  readonly spanMaxMs?: number;
  /** @default 10 */
  readonly gapMinMs?: number;
  /** Most calls without a crowd. @default 40 */
  readonly callsMax?: number;
  /** Share of the scenarios that have a crowd, its most calls, and its shortest gap. */
  readonly crowd?: { readonly share: number; readonly callsMax: number; readonly gapMinMs: number };
}

type Arrivals = Pick<Load, 'isCrowd' | 'gapMs' | 'rounds' | 'burst'>;

const HOUR_MS = 3_600_000;

function drawArrivals(dice: Dice, limits: LoadLimits): Arrivals {
  const { crowd, spanMaxMs = Infinity, gapMinMs = 10, callsMax = 40 } = limits;
  if (crowd !== undefined && dice.chance(crowd.share)) {
    const gapMs = dice.logUniform(crowd.gapMinMs, 50 * crowd.gapMinMs);
    const rounds = dice.logInteger(crowd.callsMax / 5, crowd.callsMax);
    return { isCrowd: true, gapMs, rounds, burst: 1 };
  }
  const gapMs = dice.logUniform(gapMinMs, Math.min(HOUR_MS, spanMaxMs / 6));
  const burst = dice.chance(0.75) ? 1 : dice.logInteger(2, Math.min(20, callsMax));
  const wanted = dice.logUniform(5, gapMs < 1_000 ? 60 : 20);
  const rounds = Math.ceil(Math.min(wanted, callsMax / burst, spanMaxMs / gapMs));
  return { isCrowd: false, gapMs, rounds, burst };
}

export function drawLoad(dice: Dice, limits: LoadLimits): Load {
  const isLambda = limits.needsFunction || (!limits.needsService && dice.chance(0.5));
  const arrivals = drawArrivals(dice, limits);
  return {
    lambdaMs: isLambda ? dice.logInteger(2_000, 60_000) : undefined,
    frozenClock: isLambda ? dice.pick(['runs', 'stops'] as const) : undefined,
    processes: dice.logInteger(1, 20),
    ...arrivals,
    isRegular: dice.chance(0.5),
    wayMs: dice.logUniform(1, 15),
    timeoutMs: dice.chance(arrivals.isCrowd ? 0.6 : 0.25) ? dice.logInteger(50, 30_000) : undefined,
    signalMs: dice.chance(0.25) ? dice.logInteger(100, 30_000) : undefined,
    againMs: limits.isRedelivered ? dice.logUniform(1_000, 300_000) : undefined,
    duplicates: limits.isRedelivered ? dice.logUniform(0.05, 1) : undefined,
  };
}

/** Returns the time of each round. */
export function drawTimes(dice: Dice, { rounds, gapMs, isRegular }: Load): number[] {
  let nextMs = 1;
  return Array.from({ length: rounds }, () => {
    const atMs = nextMs;
    nextMs += gapMs * (isRegular ? dice.between(0.98, 1.02) : -Math.log(dice.between(0.01, 1)));
    return atMs;
  });
}
