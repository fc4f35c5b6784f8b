import { textOf } from '../../../../lib/config/document.ts';
import { describeRejectedBase } from '../../../admin/config/rejected-base.ts';
import { findChanges } from '../../../admin/document/reorderings.ts';
import type { Context } from '../../context.ts';
import type { CommandResult } from '../../terminal/result.ts';
import { formatChanges } from './changes.ts';

/** `--dry-run`: shows what a value would change. @throws `config-too-large` */
export async function showDryRun(
  { holdfast, terminal }: Context,
  name: string,
  base: { readonly version: number; readonly value: unknown },
  value: unknown,
): Promise<CommandResult> {
  textOf(name, value);
  terminal.warn(await describeRejectedBase(holdfast, name, { base: base.version }));
  const changes = findChanges(base.value, value);
  const ending = `This was a dry run against version ${base.version}. Nothing was published.`;
  return {
    data: { baseVersion: base.version, changes },
    text: [...formatChanges(changes), ending].join('\n'),
  };
}
