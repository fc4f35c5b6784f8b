import type { Chooser } from './choices.ts';
import { type ConfigScenario, runConfigScenario } from './config-scenario.ts';
import { type ElectionScenario, runElectionScenario } from './election-scenario.ts';
import { type GroupScenario, runGroupScenario } from './group-scenario.ts';
import type { FaultBudget } from './schedule.ts';
import { runSentinelScenario, SENTINEL_FAULTS } from './sentinel-scenario.ts';
import { runSharedScenario, type SharedUse } from './shared-scenario.ts';

/** A small scenario whose executions are all explored. */
export interface SmallWorld {
  readonly title: string;
  /** Runs one execution. Returns the number of requests. @throws if a guarantee is broken */
  readonly run: (chooser: Chooser) => Promise<number>;
}

const FAULT_KINDS = ['pauses', 'crashes', 'lostResponses', 'duplicates', 'delays'] as const;

/** No fault, or one fault of each kind. */
export const SINGLE_FAULTS: readonly FaultBudget[] = [
  {},
  ...FAULT_KINDS.map((kind) => ({ [kind]: 1 })),
];

/** Every combination of two faults. */
export const DOUBLE_FAULTS: readonly FaultBudget[] = FAULT_KINDS.flatMap((one, index) =>
  FAULT_KINDS.slice(index).map((other) =>
    one === other ? { [one]: 2 } : { [one]: 1, [other]: 1 },
  ),
);

const ELECTION_CLIENTS: Cast<ElectionScenario['clients']> = {
  two: [
    { alice: 'lead', bob: 'lead' },
    { alice: 'transfer', bob: 'lead' },
    { alice: 'proclaim', bob: 'lead' },
    { alice: 'proclaim', eve: 'observe' },
  ],
  three: [
    { alice: 'lead', bob: 'lead', carol: 'lead' },
    { alice: 'transfer', bob: 'lead', eve: 'observe' },
  ],
};

const GROUP_CLIENTS: Cast<GroupScenario['clients']> = {
  two: [
    { alice: 'visit', bob: 'visit' },
    { alice: 'replace', bob: 'replace' },
    { alice: 'swap', bob: 'replace' },
    { alice: 'stay', bob: 'read' },
  ],
  three: [
    { alice: 'visit', bob: 'visit', carol: 'read' },
    { alice: 'swap', bob: 'replace', carol: 'read' },
  ],
};

const CONFIG_CLIENTS: Cast<ConfigScenario['clients']> = {
  two: [
    { alice: 'append', bob: 'append' },
    { alice: 'append', bob: 'rename' },
    { alice: 'append', bob: 'read' },
    { alice: 'append', bob: 'watch' },
  ],
  three: [
    { alice: 'append', bob: 'append', carol: 'read' },
    { alice: 'append', bob: 'rename', carol: 'watch' },
  ],
};

/** The clients of scenarios with two and with three of them. */
interface Cast<Clients> {
  readonly two: readonly Clients[];
  readonly three: readonly Clients[];
}

export type CastSize = keyof Cast<unknown>;

type Worlds = (size: CastSize, faults: readonly FaultBudget[]) => readonly SmallWorld[];

export const EXPLORED = {
  election: (size, faults) =>
    cross(ELECTION_CLIENTS[size], faults, (clients, budget, chooser) =>
      runElectionScenario({ clients, faults: budget }, chooser),
    ),
  latch: (size, faults) => shared('count', size, faults),
  barrier: (size, faults) => shared('meet', size, faults),
  names: (size, faults) => shared('claim', size, faults),
  sequence: (size, faults) => shared('draw', size, faults),
  group: (size, faults) =>
    cross(GROUP_CLIENTS[size], faults, (clients, budget, chooser) =>
      runGroupScenario({ clients, faults: budget }, chooser),
    ),
  config: (size, faults) =>
    cross(CONFIG_CLIENTS[size], faults, (clients, budget, chooser) =>
      runConfigScenario({ clients, faults: budget }, chooser),
    ),
  sentinel: (size, faults) =>
    cross(size === 'two' ? [{ members: 'two' }] : [], faults.filter(isOfSentinel), (_, ...rest) =>
      runSentinelScenario({ faults: rest[0] }, rest[1]),
    ),
} satisfies Readonly<Record<string, Worlds>>;

export type ExploredName = keyof typeof EXPLORED;

export const EXPLORED_NAMES = Object.keys(EXPLORED) as readonly ExploredName[];

/** Scenarios in which all clients do the same. */
function shared(
  use: SharedUse,
  size: CastSize,
  faults: readonly FaultBudget[],
): readonly SmallWorld[] {
  const names = size === 'two' ? ['alice', 'bob'] : ['alice', 'bob', 'carol'];
  const clients = Object.fromEntries(names.map((name) => [name, use]));
  return cross([clients], faults, (clients, budget, chooser) =>
    runSharedScenario({ clients, faults: budget }, chooser),
  );
}

function cross<Clients extends Readonly<Record<string, string>>>(
  all: readonly Clients[],
  faults: readonly FaultBudget[],
  run: (clients: Clients, faults: FaultBudget, chooser: Chooser) => Promise<number>,
): readonly SmallWorld[] {
  return all.flatMap((clients) =>
    faults.map((budget) => ({
      title: `${words(clients)}; ${words(budget) || 'no fault'}`,
      run: (chooser) => run(clients, budget, chooser),
    })),
  );
}

function isOfSentinel(faults: FaultBudget): boolean {
  return Object.keys(faults).every((kind) => SENTINEL_FAULTS.includes(kind));
}

function words(parts: object): string {
  return Object.entries(parts)
    .map(([name, value]) => `${name} ${value}`)
    .join(', ');
}
