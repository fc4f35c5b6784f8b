import { config, type PublishOptions } from '../../../../lib/config/index.ts';
import type { Context } from '../../context.ts';
import { type CommandResult, UNCHANGED } from '../../terminal/result.ts';
import { adviseDeletion, advising } from './advice.ts';
import { baseOf } from './versions.ts';
import { missing, title } from './wording.ts';

/** `config delete`: publishes a version without a document, after asking. */
export async function remove(
  { holdfast, terminal }: Context,
  name: string,
  options: Pick<PublishOptions, 'note' | 'expectedVersion'>,
  isSure: boolean,
): Promise<CommandResult> {
  const document = config(holdfast, name);
  const { value, version: current } = await baseOf(holdfast, name);
  if (value === undefined) throw missing(name);
  const question = `Delete ${title(name)}, so that programs use their fallback or fail?`;
  if (!isSure && !(await terminal.confirm(question))) return UNCHANGED;
  const { note, expectedVersion = current } = options;
  const deletion = document.delete({ note, expectedVersion });
  const { version } = await advising(name, deletion, adviseDeletion);
  const text = `Deleted as version ${version}. To undo it, roll back to version ${current}.`;
  return { data: { version }, text };
}
