import { config, type PublishOptions } from '../../../../lib/config/index.ts';
import type { Context } from '../../context.ts';
import { type CommandResult, UNCHANGED } from '../../terminal/result.ts';
import { adviseDeletion, advising } from './advice.ts';
import { baseOf } from './versions.ts';
import { missing, title } from './wording.ts';

interface DeleteOptions extends Pick<PublishOptions, 'note' | 'expectedVersion'> {
  /** Skips the question. @default false */
  readonly yes?: boolean | undefined;
}

/** `config delete`: publishes a version without a document, after asking. */
export async function remove(
  { holdfast, terminal }: Context,
  name: string,
  options: DeleteOptions = {},
): Promise<CommandResult> {
  const document = config(holdfast, name);
  const { value, version: current } = await baseOf(holdfast, name);
  if (value === undefined) throw missing(name);
  const question = `Delete ${title(name)}, so that programs use their fallback or fail?`;
  if (!options.yes && !(await terminal.confirm(question))) return UNCHANGED;
  const { note, expectedVersion = current } = options;
  const deletion = document.delete({ note, expectedVersion });
  const { version } = await advising(name, deletion, adviseDeletion);
  const text = `Deleted as version ${version}. To undo it, roll back to version ${current}.`;
  return { data: { version }, text };
}
