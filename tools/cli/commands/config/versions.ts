import type { Holdfast } from '../../../../lib/api/holdfast.ts';
import { chainOf } from '../../../../lib/config/chain.ts';
import type { Config } from '../../../../lib/config/index.ts';
import { predecessorOf, standing } from '../../../../lib/config/rollout/rollout.ts';
import { documentOf, NOTHING, type Version } from '../../../../lib/config/rows.ts';
import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import { findChanges } from '../../../admin/document/reorderings.ts';
import type { CommandResult } from '../../terminal/result.ts';
import { formatChanges } from './changes.ts';
import { missing } from './wording.ts';

export async function newestOf(document: Config<unknown>): Promise<number> {
  const [newest] = await document.history({ limit: 1 });
  if (newest === undefined) throw missing(document.name);
  return newest.version;
}

/**
 * The version that the next one follows. During a rollout, a program may still get an older one.
 */
export async function baseOf(
  holdfast: Holdfast,
  name: string,
): Promise<Version & { readonly value: unknown }> {
  const chain = chainOf(runtimeOf(holdfast), name);
  const base = await chain.load(await chain.freshHead(), standing);
  return { ...base, value: documentOf(base) };
}

/** Shows the changes between two versions. Version 0 has no document. */
export async function differences(
  holdfast: Holdfast,
  name: string,
  { before, after }: Record<'before' | 'after', number>,
): Promise<CommandResult> {
  const chain = chainOf(runtimeOf(holdfast), name);
  const head = await chain.freshHead();
  const read = async (number: number) => {
    const version = number === 0 ? NOTHING : await chain.findOrThrow(number, head);
    return documentOf(version);
  };
  const changes = findChanges(...(await Promise.all([read(before), read(after)])));
  return { data: changes, text: formatChanges(changes).join('\n') };
}

/** Shows what a version has changed in the one that the fleet ran before it. */
export async function changesOf(holdfast: Holdfast, name: string, number: number): Promise<string> {
  const chain = chainOf(runtimeOf(holdfast), name);
  // After a publication, this process has the head and both versions at hand.
  const head = chain.poller.state?.head ?? (await chain.freshHead());
  const after = await (head.version === number
    ? chain.load(head, () => head)
    : chain.findOrThrow(number, head));
  const before = await chain.load(head, () => predecessorOf(after, head));
  return formatChanges(findChanges(documentOf(before), documentOf(after))).join('\n');
}
