import type { Holdfast } from '../../../lib/api/holdfast.ts';
import { config, type PublishOptions } from '../../../lib/config/index.ts';
import { isHoldfastError } from '../../../lib/core/util/errors.ts';
import type { Format } from '../../admin/document/read.ts';
import { explainMissingFile, readInput } from '../config-input.ts';
import type { CommandResult } from '../result.ts';
import { adviseNewFile, advising } from './advice.ts';
import { pointOutSurprises } from './surprises.ts';
import { baseOf } from './versions.ts';
import { published } from './wording.ts';

/** `config set`: publishes a file or standard input. */
export async function set(
  holdfast: Holdfast,
  name: string,
  file: string | undefined,
  { format, ...options }: PublishOptions & { readonly format?: Format | undefined },
): Promise<CommandResult> {
  const document = config(holdfast, name);
  const value = await readInput(file, { format }).catch(explainMissingFile);
  // A version whose row is lost must not keep an operator from publishing a new one.
  const base = await baseOf(holdfast, name).catch((error: unknown) => {
    if (!isHoldfastError(error, 'version-missing')) throw error;
  });
  const publication = await advising(name, document.publish(value, options), adviseNewFile);
  if (base) pointOutSurprises(name, base.value, value);
  return published(publication);
}
