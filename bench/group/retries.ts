import {
  atFullSize,
  atLeast,
  atMost,
  type Figure,
  type Section,
  type Target,
} from '../common/report.ts';
import { POLICIES, type Policy, play, type Run, type Scene } from './retry-model.ts';

const SEEDS = { quick: 1, full: 4 } as const;
const DURATION_MS = { quick: 25_000, full: 180_000 } as const;

type Measure = keyof Run;
/** Judges the values of all seeds. */
type Limit = (values: readonly number[]) => Target;

interface Trial extends Scene {
  readonly name: string;
  readonly limits?: { readonly [Name in Policy]?: { readonly [Each in Measure]?: Limit } };
}

const UNITS: Readonly<Record<Measure, string>> = {
  failedPercent: '% failed',
  failedAtEndPercent: '% failed at the end',
  attemptsPerCall: 'attempts a call',
};

function allAtMost(limit: number): Limit {
  return (values) => atMost(Math.max(...values), limit);
}

function allAtLeast(limit: number): Limit {
  return (values) => atLeast(Math.min(...values), limit);
}

const STALL: Scene = { stalls: true, load: 0.6 };
const RECOVERS = { failedPercent: allAtMost(25), failedAtEndPercent: allAtMost(0) };

/** The limits of the other policies are controls: without them, a scene could be harmless. */
const TRIALS: readonly Trial[] = [
  {
    name: 'one hangs',
    hanging: 1,
    load: 0.3,
    limits: { withRetries: { failedPercent: allAtMost(1) } },
  },
  {
    name: 'two refuse',
    refusing: 2,
    load: 0.3,
    limits: {
      'one attempt': { failedPercent: allAtLeast(25) },
      withRetries: { failedPercent: allAtMost(1) },
    },
  },
  {
    name: 'all refuse',
    refusing: 5,
    load: 0.8,
    limits: { withRetries: { attemptsPerCall: allAtMost(1.2) } },
  },
  {
    name: 'stall',
    ...STALL,
    limits: { 'a plain loop': { failedAtEndPercent: allAtLeast(90) }, withRetries: RECOVERS },
  },
  { name: 'stall, a balancer for each call', ...STALL, hasBalancerPerCall: true },
  { name: 'stall at 80% load', ...STALL, load: 0.8 },
  { name: 'stall, 20 clients', ...STALL, clients: 20 },
  { name: 'stall, 100 clients', ...STALL, clients: 100 },
  {
    name: 'stall, 20 clients with a timeout of 390 ms',
    ...STALL,
    clients: 20,
    serviceMs: 100,
    clientTimeoutMs: 390,
  },
  { name: 'stall, new environments', ...STALL, clients: 'new environments' },
  {
    name: 'stall, new environments, servers shed load',
    ...STALL,
    clients: 'new environments',
    shedsAt: 5,
    limits: { withRetries: RECOVERS },
  },
];

function figuresOf(trial: Trial, policy: Policy, runs: readonly Run[]): Figure[] {
  const measures: Measure[] = [
    'failedPercent',
    trial.stalls ? 'failedAtEndPercent' : 'attemptsPerCall',
  ];
  return measures.map((measure) => {
    const values = runs.map((run) => run[measure]);
    return {
      name: `${trial.name}: ${policy}`,
      value: values.reduce((sum, value) => sum + value) / values.length,
      unit: UNITS[measure],
      spread: `${Math.min(...values).toFixed(2)} to ${Math.max(...values).toFixed(2)}`,
      target: trial.limits?.[policy]?.[measure]?.(values),
    };
  });
}

export const retries: Section = atFullSize({
  name: 'retries',
  async run(scale) {
    const durationMs = DURATION_MS[scale];
    const figures: Figure[] = [];
    for (const trial of TRIALS) {
      for (const policy of Object.keys(POLICIES) as Policy[]) {
        const runs: Run[] = [];
        for (let seed = 1; seed <= SEEDS[scale]; seed += 1) {
          runs.push(await play(trial, policy, { seed, durationMs }));
        }
        figures.push(...figuresOf(trial, policy, runs));
      }
    }
    return {
      title: 'Failed calls to five servers, with and without retries',
      method: `${durationMs / 1_000} virtual seconds of a model. Each limit applies to the worst seed.`,
      figures,
    };
  },
});
