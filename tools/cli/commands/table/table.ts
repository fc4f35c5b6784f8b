import type { Holdfast } from '../../../../lib/api/holdfast.ts';
import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import { describeTable } from '../../../../lib/core/table/dynamo/describe-table.ts';
import type { CommandResult } from '../../terminal/result.ts';

/** `table create`: creates the table, or checks the existing one. */
export async function create(holdfast: Holdfast, table: string): Promise<CommandResult> {
  await holdfast.createTable();
  return { data: { table }, text: `The table '${table}' is ready.` };
}

/** `table describe`: shows the settings of the table. */
export async function describe(holdfast: Holdfast, table: string): Promise<CommandResult> {
  const { connection } = runtimeOf(holdfast);
  const facts = connection && (await describeTable(connection, table));
  const lines = Object.entries(facts ?? {}).map(([name, value]) => `${name}: ${value ?? 'none'}`);
  return { data: facts, text: lines.join('\n') };
}
