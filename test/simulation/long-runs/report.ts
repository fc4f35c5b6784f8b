import { emptyTally, idleAdversities, merge, type Tally } from '../simulator/tally.ts';
import type { ExploreResult } from './jobs.ts';
import type { Entry } from './journal.ts';
import { type ProofJob, partOfJob } from './plan.ts';

/** Results of one part of the proof. */
export type PartReport = SimulationReport | ExplorationReport;

interface Circumstances {
  /** Commits at which its jobs were run, in order. */
  readonly commits: string[];
  /** Commands by which its jobs were run, in order. */
  readonly commands: string[];
  date: string;
  /** Processor time of one core. */
  cpuSeconds: number;
  /** Peak memory of a process that ran its jobs. */
  peakMegabytes: number;
  /** Number of jobs that were not run for lack of time. */
  jobsLeft: number;
  failures: number;
}

export interface SimulationReport extends Circumstances {
  readonly kind: 'simulation';
  readonly tally: Tally;
}

export interface ExplorationReport extends Circumstances {
  readonly kind: 'exploration';
  executions: number;
  operations: number;
  /** Number of completely explored scenarios. */
  completeWorlds: number;
  worlds: number;
}

/** Results of the parts of a run, and of the runs that it has resumed. */
export interface Proof {
  readonly parts: Record<string, PartReport>;
}

/** Adds a result to its part, which is created if needed. */
export function addResult(
  parts: Map<string, PartReport>,
  name: string,
  { result, commit, command, date, cpuSeconds, peakMegabytes }: Entry,
): void {
  const part = parts.get(name) ?? emptyPart(result.kind);
  parts.set(name, part);
  if (!part.commits.includes(commit)) part.commits.push(commit);
  if (!part.commands.includes(command)) part.commands.push(command);
  part.date = date;
  part.cpuSeconds = Math.round((part.cpuSeconds + cpuSeconds) * 10) / 10;
  part.peakMegabytes = Math.max(part.peakMegabytes, peakMegabytes);
  part.failures += result.failures.length;
  if (part.kind === 'simulation' && result.kind === 'simulate') merge(part.tally, result.tally);
  if (part.kind === 'exploration' && result.kind === 'explore') addExploration(part, result);
}

/** Counts a job that had no time to run. Its part is reported even if it never began. */
export function addJobLeft(parts: Map<string, PartReport>, job: ProofJob): void {
  const name = partOfJob(job);
  const part = parts.get(name) ?? emptyPart(job.kind);
  parts.set(name, part);
  part.jobsLeft += 1;
}

/** True if a part has neither passed nor failed any seed or execution. */
export function isEmpty(part: PartReport | undefined): boolean {
  if (part === undefined) return true;
  const runs = part.kind === 'simulation' ? part.tally.seeds : part.executions;
  return runs === 0 && part.failures === 0;
}

/** Formats the proof as a table. */
export function tableOf(proof: Proof): Record<string, Record<string, number | string>> {
  return Object.fromEntries(Object.entries(proof.parts).map(([name, part]) => [name, rowOf(part)]));
}

export interface Totals {
  readonly seeds: number;
  readonly operations: number;
  /** Number of operations in scenarios and during the fault phases of simulations. */
  readonly operationsUnderFaults: number;
  /** Number of operations during the fault phases of simulations. */
  readonly simulatedUnderFaults: number;
  readonly virtualHours: number;
  readonly faults: number;
  /** Kinds of faults that were possible but never happened. */
  readonly faultsNotHit: readonly string[];
  readonly histories: number;
  readonly facts: number;
  readonly executions: number;
  readonly failures: number;
  readonly cpuSeconds: number;
  /** Estimated duration on two idle cores. */
  readonly minutesOnTwoCores: number;
  readonly peakMegabytes: number;
}

export function totalsOf(proof: Proof): Totals {
  const all = emptyTally();
  let executions = 0;
  let explored = 0;
  let failures = 0;
  let cpuSeconds = 0;
  const parts = Object.values(proof.parts);
  for (const part of parts) {
    failures += part.failures;
    cpuSeconds += part.cpuSeconds;
    if (part.kind === 'simulation') merge(all, part.tally);
    else {
      executions += part.executions;
      explored += part.operations;
    }
  }
  return {
    seeds: all.seeds,
    operations: all.operations + explored,
    operationsUnderFaults: all.operationsUnderFaults + explored,
    simulatedUnderFaults: all.operationsUnderFaults,
    virtualHours: Math.round(all.virtualHours),
    faults: Object.values(all.adversities).reduce((sum, { hits }) => sum + hits, 0),
    faultsNotHit: all.seeds === 0 ? [] : idleAdversities(all),
    histories: all.histories,
    facts: all.facts,
    executions,
    failures,
    cpuSeconds: Math.round(cpuSeconds),
    minutesOnTwoCores: Math.round(cpuSeconds / 12) / 10,
    peakMegabytes: Math.max(0, ...parts.map((part) => part.peakMegabytes)),
  };
}

function rowOf(part: PartReport): Record<string, number | string> {
  const { failures, jobsLeft } = part;
  const commits = part.commits.join(' ');
  if (part.kind === 'simulation') {
    const { seeds, operations, virtualHours, histories } = part.tally;
    const idle = idleAdversities(part.tally).join(', ') || 'none';
    const hours = Math.round(virtualHours);
    return { seeds, operations, hours, histories, idle, failures, jobsLeft, commits };
  }
  const { executions, operations, completeWorlds, worlds } = part;
  const complete = `${completeWorlds} of ${worlds}`;
  return { executions, operations, complete, failures, jobsLeft, commits };
}

function emptyPart(kind: ProofJob['kind']): PartReport {
  const counts = { cpuSeconds: 0, peakMegabytes: 0, jobsLeft: 0, failures: 0 };
  const beginning = { commits: [], commands: [], date: '', ...counts };
  if (kind === 'simulate') return { kind: 'simulation', ...beginning, tally: emptyTally() };
  const nothing = { executions: 0, operations: 0, completeWorlds: 0, worlds: 0 };
  return { kind: 'exploration', ...beginning, ...nothing };
}

function addExploration(part: ExplorationReport, result: ExploreResult): void {
  part.executions += result.executions;
  part.operations += result.operations;
  part.worlds += 1;
  if (result.complete) part.completeWorlds += 1;
}
