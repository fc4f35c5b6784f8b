import { FAULT_NAMES, type FaultName } from '../../../lib/testing/fault-plan.ts';
import { NEMESIS_NAMES, type NemesisName } from './faults.ts';
import type { RunReport } from './run.ts';

/** Sums over many runs, as plain data that worker processes can send. */
export interface Tally {
  seeds: number;
  operations: number;
  /** Operations during fault phases. */
  operationsUnderFaults: number;
  events: number;
  virtualHours: number;
  histories: number;
  facts: number;
  readonly adversities: Record<FaultName | NemesisName, Adversity>;
  readonly traffic: Record<string, number>;
}

export interface Adversity {
  /** Number of runs in which it was possible. */
  enabled: number;
  /** Number of occurrences. */
  hits: number;
}

const MS_PER_HOUR = 3_600_000;

export function emptyTally(): Tally {
  const names = [...FAULT_NAMES, ...NEMESIS_NAMES];
  return {
    seeds: 0,
    operations: 0,
    operationsUnderFaults: 0,
    events: 0,
    virtualHours: 0,
    histories: 0,
    facts: 0,
    adversities: Object.fromEntries(
      names.map((name) => [name, { enabled: 0, hits: 0 }]),
    ) as Tally['adversities'],
    traffic: {},
  };
}

export function count(tally: Tally, report: RunReport): void {
  tally.seeds += 1;
  tally.operations += report.operations;
  tally.operationsUnderFaults += report.operationsUnderFaults;
  tally.events += report.events;
  tally.virtualHours += report.virtualMs / MS_PER_HOUR;
  tally.histories += report.histories;
  tally.facts += report.facts;
  for (const name of report.enabled) tally.adversities[name].enabled += 1;
  for (const name of FAULT_NAMES) tally.adversities[name].hits += report.faults[name];
  for (const name of NEMESIS_NAMES) tally.adversities[name].hits += report.nemeses[name];
  addAll(tally.traffic, report.traffic);
}

/** Adds `other` to `tally`. */
export function merge(tally: Tally, other: Tally): void {
  tally.seeds += other.seeds;
  tally.operations += other.operations;
  tally.operationsUnderFaults += other.operationsUnderFaults;
  tally.events += other.events;
  tally.virtualHours += other.virtualHours;
  tally.histories += other.histories;
  tally.facts += other.facts;
  for (const [name, adversity] of Object.entries(tally.adversities)) {
    const more = other.adversities[name as keyof Tally['adversities']];
    adversity.enabled += more.enabled;
    adversity.hits += more.hits;
  }
  addAll(tally.traffic, other.traffic);
}

/** Faults that never happened although they were possible, so they were not tested. */
export function idleAdversities(tally: Tally): string[] {
  return Object.entries(tally.adversities)
    .filter(([, { enabled, hits }]) => enabled === 0 || hits === 0)
    .map(([name]) => name);
}

export function addAll(sums: Record<string, number>, more: Readonly<Record<string, number>>): void {
  for (const [name, value] of Object.entries(more)) sums[name] = (sums[name] ?? 0) + value;
}
