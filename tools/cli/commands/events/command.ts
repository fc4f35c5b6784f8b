import { systemClock } from '../../../../lib/core/util/clock.ts';
import { formatCommand } from '../../../admin/format/shell-command.ts';
import { printable } from '../../../admin/format/text.ts';
import { applyAwsOptions, connectProxy } from '../../aws/aws-options.ts';
import type { Cli } from '../../context.ts';
import type { GlobalOptions } from '../../parsing/global-options.ts';
import { onStop } from '../../processes/signals.ts';
import { type CommandResult, EXIT } from '../../terminal/result.ts';
import { type ResendReport, resend } from './resend.ts';
import { openServices } from './services.ts';

const PROGRESS_MS = 1_000;

interface ResendOptions extends GlobalOptions {
  readonly bus?: string;
  readonly deleteLost?: true;
}

/** `events resend`: sends the dropped events again. It doesn't use the table. */
export async function resendCommand(
  { terminal, environment }: Cli,
  queueUrl: string,
  options: ResendOptions,
): Promise<number> {
  applyAwsOptions(options, environment);
  using proxy = await connectProxy(environment);
  using services = await openServices(queueUrl, { proxy, warn: terminal.warn });
  const stopping = new AbortController();
  // A second signal finds no listener, and ends the process.
  using listening = onStop(() => {
    listening[Symbol.dispose]();
    stopping.abort();
  });
  let nextMs = 0;
  const onProgress = ({ sent, deleted, total }: ResendReport) => {
    if (systemClock.monotonicMs() < nextMs) return;
    nextMs = systemClock.monotonicMs() + PROGRESS_MS;
    terminal.printError(
      `So far: ${count(sent, 'event')} sent, from ${deleted} of about ${count(total, 'note')}.`,
    );
  };
  const { bus, deleteLost = false } = options;
  const { signal } = stopping;
  const report = await resend(services, {
    bus,
    deleteLost,
    clock: systemClock,
    signal,
    onProgress,
  });
  const result = describe(report, queueUrl, options);
  terminal.printResult(result, { isJson: options.json === true });
  return result.exitCode ?? 0;
}

function describe(report: ResendReport, queueUrl: string, options: ResendOptions): CommandResult {
  const { sent, deleted, refused, failure, lost, foreign, isComplete } = report;
  const repeat = (...more: readonly string[]) => {
    const bus = options.bus === undefined ? [] : ['--bus', options.bus];
    return formatCommand('events resend', [queueUrl], { options: [...bus, ...more] });
  };
  const lines = [`Sent ${count(sent, 'event')} again, and deleted ${count(deleted, 'note')}.`];
  if (refused > 0) {
    lines.push(
      `The bus has refused events of ${count(refused, 'note')}: ${printable(`${failure}`)}`,
    );
  }
  const isUnfinished = refused > 0 || !isComplete;
  if (isUnfinished) lines.push(`The remaining notes stay in the queue. To go on, run: ${repeat()}`);
  if (lost.length > 0) {
    lines.push(
      'Some changes are lost for good:',
      ...describeLosses(lost),
      'Let each subscriber read the current state of all that it follows.',
    );
    if (!options.deleteLost) lines.push(`Then delete those notes: ${repeat('--delete-lost')}`);
  }
  if (foreign > 0) {
    lines.push(
      `Left ${count(foreign, 'message')} that no fan-out has written. Is this its queue of failures?`,
    );
  }
  const needsPerson = foreign > 0 || (lost.length > 0 && !options.deleteLost);
  const exitCode = isUnfinished ? EXIT.failed : needsPerson ? EXIT.no : 0;
  return { data: { ...report, failure: failure ?? null }, text: lines.join('\n'), exitCode };
}

/** One line for each problem, because an outage leaves thousands of equal notes. */
function describeLosses(lost: ResendReport['lost']): string[] {
  return [...Map.groupBy(lost, ({ problem }) => problem)].map(([problem, notes]) => {
    const times = notes.flatMap(({ at }) => at ?? []).sort();
    const period = [...new Set([...times.slice(0, 1), ...times.slice(-1)])].join(' to ');
    const facts = [count(notes.length, 'note'), period].filter(Boolean).join(', ');
    return `  ${printable(`${problem} (${facts})`)}`;
  });
}

function count(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? '' : 's'}`;
}
