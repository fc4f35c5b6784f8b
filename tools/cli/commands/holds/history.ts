import type { Holdfast } from '../../../../lib/api/holdfast.ts';
import type { EvictionRecord } from '../../../../lib/core/hold/row/eviction-rows.ts';
import { endings } from '../../../../lib/locks/endings.ts';
import { describeCause } from '../../../admin/format/holds.ts';
import { formatCommand } from '../../../admin/format/shell-command.ts';
import { columns, isoTime, kindOf } from '../../../admin/format/text.ts';
import { misuse } from '../../../admin/misuse.ts';
import { parseResource } from '../../parsing/kinds.ts';
import type { CommandResult } from '../../terminal/result.ts';

/** `history`: lists who lost a resource, when, and why. */
export async function history(
  holdfast: Holdfast,
  word: string,
  name: string,
  limit: number,
): Promise<CommandResult> {
  if (/^claims?$/i.test(word)) {
    const command = formatCommand('show claims', [name]);
    const message = `claims leave no record when they end. \`${command}\` lists the current ones`;
    throw misuse(message);
  }
  const { kind, part } = parseResource(word, name);
  return listEndings(await endings(holdfast, name, { kind, part, limit }));
}

export function listEndings(data: readonly EvictionRecord[]): CommandResult {
  if (data.length === 0)
    return { data, text: 'No takeover or forced end was recorded in the last week.' };
  const rows = data.map((ending) => {
    const { at, label, by, token, name } = ending;
    return [isoTime(at), label, describeCause(ending), by, `${token}`, kindOf(ending), name];
  });
  return { data, text: columns(['WHEN', 'HOLDER', 'WHY', 'BY', 'TOKEN', 'KIND', 'NAME'], rows) };
}
