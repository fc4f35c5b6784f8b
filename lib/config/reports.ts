import { type Instant, instantOf } from '../table/table-clock.ts';
import { sleep } from '../util/clock.ts';
import { describeIssues } from '../util/standard-schema.ts';
import { ageOf } from '../watch/freshness.ts';
import type { Chain } from './chain.ts';
import type { ConvergedOptions } from './options.ts';
import type { Rejection } from './reader.ts';
import type { Replica } from './replica.ts';
import { versionFor } from './rollout.ts';
import { READER, type ReaderReport, removeReport, reportOf, writeReport } from './rows.ts';

/** Result of {@link Config.converged}. */
export interface Convergence {
  /**
   * - `converged`: enough processes run the version.
   * - `rejected`: the schema of at least one process refuses it.
   * - `timeout`: neither happened in time.
   */
  readonly outcome: 'converged' | 'rejected' | 'timeout';
  /** Number of processes that run the version. */
  readonly applied: number;
  /** Number of processes that report, without the silent ones. */
  readonly total: number;
  /** Reports of the processes that reject the version. */
  readonly rejected: readonly ReaderReport[];
  /** Last reports of the processes that `silentAfterMs` left out. Absent without that option. */
  readonly silent?: readonly ReaderReport[];
}

/** The row in which this process reports about a document, and what it last wrote there. */
interface Reporter {
  readonly id: string;
  /** False if it was made before the first invocation, so copies of a snapshot may share it. */
  readonly isThawed: boolean;
  content?: string;
  sentAt?: Instant | undefined;
}

/** The state of a replica that a report describes. */
export interface Reported extends Pick<Replica<unknown>, 'applied' | 'chain'> {
  readonly rejected: Rejection | undefined;
}

const REPORTERS = new WeakMap<Chain, Reporter>();

/** A process repeats its report this often, to show that it is still alive. */
const REPORT_EVERY_MS = 300_000;
/** A process that has not reported for this long is taken for dead. */
const DEAD_MS = 3 * REPORT_EVERY_MS;
const POLL_EVERY_MS = 500;
const ISSUES_MAX = 5;
const ISSUE_LENGTH_MAX = 200;

/** Reports the version that this process runs or rejects, unless it did so recently. */
export async function report(replica: Reported): Promise<void> {
  const { applied, rejected, chain } = replica;
  const { runtime, address } = chain;
  const { client } = runtime;
  const { clock, label } = client;
  const { version = 0 } = rejected ?? applied ?? {};
  const issues = describeIssues(rejected?.issues ?? []).slice(0, ISSUES_MAX);
  const content = JSON.stringify([version, issues]);
  const reporter = reporterOf(chain);
  if (content === reporter.content && ageOf(clock, reporter.sentAt) < REPORT_EVERY_MS) return;
  reporter.content = content;
  reporter.sentAt = instantOf(clock);
  const reply = await client.write(
    writeReport(address, reporter.id, {
      label,
      version,
      state: rejected === undefined ? 'applied' : 'rejected',
      issues: issues.map((issue) => issue.slice(0, ISSUE_LENGTH_MAX)),
      reportedAt: client.time.latest(),
    }),
    reportOf,
  );
  // Report again after the next poll.
  if (reply.kind !== 'applied') reporter.sentAt = undefined;
}

function reporterOf(chain: Chain): Reporter {
  const { client, closers } = chain.runtime;
  const { invocations, random } = client;
  const isThawed = invocations.thaws > 0;
  const known = REPORTERS.get(chain);
  if (known && (known.isThawed === isThawed || !invocations.platform.snapshots)) return known;
  const reporter = { id: random.id(), isThawed };
  REPORTERS.set(chain, reporter);
  closers.add(async () => {
    await client.write(removeReport(chain.address, reporter.id), reportOf);
    return { unreleased: [] };
  });
  return reporter;
}

/** Lists the reports of all processes that seem to be alive. */
export async function readReports(chain: Chain): Promise<readonly ReaderReport[]> {
  const { client } = chain.runtime;
  const { time } = client;
  const items = await chain.table.list(chain.address, READER);
  const earliest = time.known()?.earliest ?? 0;
  return items.map(reportOf).filter(({ reportedAt }) => earliest - reportedAt <= DEAD_MS);
}

/** Waits until enough processes run the version, one rejects it, or the timeout is over. */
export async function awaitConvergence(
  chain: Chain,
  version: number,
  {
    quorum = 1,
    readersMin = 1,
    failOnReject = true,
    timeoutMs = 60_000,
    silentAfterMs,
    signal,
  }: ConvergedOptions,
): Promise<Convergence> {
  const { closing } = chain.runtime;
  const { clock, invocations } = chain.runtime.client;
  const deadlineMs = clock.monotonicMs() + invocations.limitMs(timeoutMs);
  const findSilent =
    silentAfterMs === undefined ? undefined : silenceDetector(chain, version, silentAfterMs);
  while (true) {
    const reports = await readReports(chain);
    const about = reports.filter((report) => report.version === version);
    const rejected = about.filter(({ state }) => state === 'rejected');
    const applied = about.length - rejected.length;
    const silent = await findSilent?.(reports);
    const total = reports.length - (silent?.length ?? 0);
    const result = { applied, total, rejected, ...(silent && { silent }) };
    if (failOnReject && rejected.length > 0) return { outcome: 'rejected', ...result };
    // Divides, because rounding makes 0.56 * 25 larger than 14.
    if (total >= readersMin && applied / total >= quorum)
      return { outcome: 'converged', ...result };
    const leftMs = deadlineMs - clock.monotonicMs();
    if (leftMs <= 0) return { outcome: 'timeout', ...result };
    await sleep(clock, Math.min(leftMs, POLL_EVERY_MS), signal);
    signal?.throwIfAborted();
    closing.throwIfAborted();
  }
}

/**
 * Returns a function that picks the reports that should have changed by now. Their age alone says
 * nothing: a healthy process is quiet for minutes, and a rollout may not have reached it yet.
 */
function silenceDetector(chain: Chain, version: number, silentAfterMs: number) {
  const { clock, time } = chain.runtime.client;
  const dueSinceMs = new Map<string, number>();
  return async (reports: readonly ReaderReport[]): Promise<readonly ReaderReport[]> => {
    const head = await chain.freshHead();
    const tableMs = time.known()?.earliest;
    return reports.filter(({ label, reportedAt, version: reported }) => {
      if (reported === version || versionFor(head, label, tableMs).version !== version)
        return false;
      const key = `${reportedAt} ${label}`;
      const sinceMs = dueSinceMs.get(key) ?? clock.monotonicMs();
      dueSinceMs.set(key, sinceMs);
      return clock.monotonicMs() - sinceMs >= silentAfterMs;
    });
  };
}
