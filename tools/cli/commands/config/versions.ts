import type { Holdfast } from '../../../../lib/api/holdfast.ts';
import { chainOf } from '../../../../lib/config/chain.ts';
import type { Config } from '../../../../lib/config/index.ts';
import { standing } from '../../../../lib/config/rollout/rollout.ts';
import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import { documentOf } from '../../../admin/document/stored.ts';
import type { CommandResult } from '../../terminal/result.ts';
import { formatDifferences } from './format-differences.ts';
import { missing } from './wording.ts';

export async function newestOf(document: Config<unknown>): Promise<number> {
  const [newest] = await document.history({ limit: 1 });
  if (newest === undefined) throw missing(document.name);
  return newest.version;
}

/**
 * The version that the next one follows. During a rollout, a program may still get an older one.
 */
export async function baseOf(holdfast: Holdfast, name: string) {
  const chain = chainOf(runtimeOf(holdfast), name);
  const base = await chain.load(await chain.freshHead(), standing);
  return { version: base.version, value: documentOf(base) };
}

export async function differences(
  document: Config<unknown>,
  before: number,
  after: number,
): Promise<CommandResult> {
  const found = await document.diff(before, after);
  return { data: found, text: formatDifferences(found).join('\n') };
}
