import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import { columns } from '../../../admin/format/text.ts';
import { type MigrationReport, migrate } from '../../../admin/migrate/migrate.ts';
import type { Context } from '../../context.ts';
import { type CommandResult, EXIT } from '../../terminal/result.ts';

const PROGRESS_MS = 1_000;

/** `table migrate`: converts the rows of version 0.1.0, and lists those that it can't convert. */
export async function migrateTable(
  { holdfast, terminal }: Context,
  { dryRun = false } = {},
): Promise<CommandResult> {
  const { clock } = runtimeOf(holdfast).client;
  let nextMs = 0;
  const onProgress = (report: MigrationReport) => {
    if (clock.monotonicMs() < nextMs) return;
    nextMs = clock.monotonicMs() + PROGRESS_MS;
    terminal.printError(`So far: ${summaryOf(report, { dryRun })}`);
  };
  const report = await migrate(holdfast, { dryRun, onProgress });
  const data = { dryRun, ...report };
  const summary = `${dryRun ? 'Dry run, nothing changed' : 'Done'}: ${summaryOf(report, { dryRun })}`;
  if (report.conflicts.length === 0) return { data, text: summary };
  const rows = report.conflicts.map(({ pk, sk, reason }) => [pk, sk, reason]);
  const text = `${summary}\nThese rows stay as they are:\n${columns(['PK', 'SK', 'CONFLICT'], rows)}`;
  return { data, text, exitCode: EXIT.no };
}

function summaryOf(
  { scanned, converted, removed }: MigrationReport,
  { dryRun }: { readonly dryRun: boolean },
): string {
  const [convert, remove] = dryRun ? ['to convert', 'to remove'] : ['converted', 'removed'];
  return `${scanned} rows read, ${converted} ${convert}, ${removed} of ended processes ${remove}.`;
}
