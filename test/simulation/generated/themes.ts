import type { Resource, Step } from './program.ts';

/**
 * The features that one program draws from. A program with a little of everything rarely repeats
 * a call often enough to meet itself, so most use only a few (swarm testing).
 */
export interface Theme {
  /** Weights of steps. Unless they are named here, all programs have the combinators. */
  readonly steps: Partial<Record<Step['kind'], number>>;
  readonly resources: readonly Resource[];
  /** How many of four actors are functions. */
  readonly functions: number;
  /** @default mostly the library's default, and else the shortest */
  readonly leasesMs?: readonly (number | undefined)[];
  /** @default 3 */
  readonly actorsMax?: number;
  /** Of steps inside steps. @default 3 */
  readonly depthMax?: number;
}

const HOLDS = { using: 12, acquire: 5 };
const EXPORTS = { export: 14, adopt: 8, releaseExport: 2 };
const NO_COMBINATORS = { all: 0, race: 0, allSettled: 0, detach: 0, catch: 0, enqueue: 0 };
const CONVERSIONS = { upgrade: 24, downgrade: 12 };
const MEMBERS = { join: 14, update: 5, leave: 10, keep: 3 };
const ALL_RESOURCES = [
  'a',
  'b',
  'a+b',
  'read',
  'write',
  'permit',
  'permits',
  'slot',
  'leader',
] as const;

export const THEMES = {
  scopes: { steps: { ...HOLDS, close: 1 }, resources: ['a'], functions: 3 },
  /** Which calls keep a lock depends on how each function around them ends. */
  endings: {
    steps: { using: 24, detach: 12, catch: 3, throw: 4, transact: 3, once: 2, enqueue: 0 },
    resources: ['a', 'a', 'b'],
    functions: 1,
    actorsMax: 1,
    depthMax: 5,
  },
  shutdowns: { steps: { ...HOLDS, close: 8 }, resources: ['a'], functions: 0, actorsMax: 2 },
  queues: { steps: { ...HOLDS, enqueue: 12, once: 2 }, resources: ['a', 'b'], functions: 3 },
  locks: { steps: { ...HOLDS, close: 1, end: 1 }, resources: ['a', 'b', 'a+b'], functions: 2 },
  permits: {
    steps: { ...HOLDS, close: 1, end: 1 },
    resources: ['permit', 'permits', 'slot'],
    functions: 2,
  },
  conversions: {
    steps: { ...HOLDS, ...CONVERSIONS, batch: 8 },
    resources: ['read', 'read', 'write'],
    functions: 1,
  },
  /** Callers in one process pass a grant on only while most of its lease is left. */
  upgrades: {
    steps: { ...NO_COMBINATORS, work: 6, batch: 12, using: 12, upgrade: 48 },
    resources: ['read'],
    functions: 0,
    leasesMs: [120_000],
    actorsMax: 1,
  },
  exports: {
    steps: { ...HOLDS, ...EXPORTS, close: 1 },
    resources: ['a', 'permits', 'slot'],
    functions: 2,
  },
  elections: { steps: { ...HOLDS, close: 1, end: 1 }, resources: ['leader'], functions: 2 },
  once: { steps: { once: 14, using: 2, close: 1 }, resources: ['a'], functions: 2 },
  schedules: {
    steps: { schedule: 40, stop: 3, using: 1, close: 1 },
    resources: ['a'],
    functions: 0,
  },
  transactions: { steps: { transact: 14, using: 4, acquire: 3 }, resources: ['a'], functions: 2 },
  /** Holds are bound to the session of a member, whose row must then outlast the member. */
  members: {
    steps: {
      ...HOLDS,
      ...CONVERSIONS,
      ...MEMBERS,
      export: 4,
      adopt: 1,
      once: 2,
      schedule: 1,
      close: 2,
      end: 1,
    },
    resources: ALL_RESOURCES,
    functions: 1,
    leasesMs: [undefined, undefined, 3_000, 30_000],
    actorsMax: 2,
  },
  everything: {
    steps: {
      ...HOLDS,
      ...EXPORTS,
      ...CONVERSIONS,
      ...MEMBERS,
      join: 3,
      keep: 1,
      adopt: 2,
      once: 3,
      schedule: 1,
      stop: 2,
      transact: 3,
      close: 1,
      end: 1,
    },
    resources: ALL_RESOURCES,
    functions: 2,
  },
} as const satisfies Record<string, Theme>;

export type CarelessName = keyof typeof THEMES;

/** The theme `careful` has a grammar of its own. */
export type ThemeName = CarelessName | 'careful';

export const CARELESS_NAMES = Object.keys(THEMES) as readonly CarelessName[];
export const THEME_NAMES: readonly ThemeName[] = [...CARELESS_NAMES, 'careful'];
