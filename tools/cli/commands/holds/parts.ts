/** What `show` and `end` say about a name with several parts, such as slots. */

import type { Resource } from '../../../../lib/core/request/client.ts';
import { isHoldfastError } from '../../../../lib/core/util/errors.ts';
import { formatCommand } from '../../../admin/format/shell-command.ts';
import { kindOf, printable } from '../../../admin/format/text.ts';
import { inspectParts, type ViewOptions } from '../../../admin/inspect.ts';
import type { HeldResource } from '../../../admin/scan/overview.ts';
import type { Context } from '../../context.ts';

/** Kinds whose name has holders besides those of its parts. */
const KINDS_WITH_OWN_HOLDERS: readonly string[] = ['partitions', 'schedule'];

/** Number of parts for which `end` prints a command. `show` lists all. */
const CHOICES_MAX = 5;

/** Reads the parts that are in use. A role that may not query still gets the name's own holders. */
export async function readParts(
  { holdfast, terminal }: Context,
  resource: Resource,
  options?: ViewOptions,
): Promise<readonly HeldResource[]> {
  try {
    return await inspectParts(holdfast, resource, options);
  } catch (error) {
    const isOptional = KINDS_WITH_OWN_HOLDERS.includes(resource.kind);
    if (!isOptional || !isHoldfastError(error, 'access-denied')) throw error;
    terminal.warn('parts are left out, because reading them needs Query');
    return [];
  }
}

/** Makes the JSON of `show`. A name without holders of its own gets those of its parts. */
export function withParts(
  whole: HeldResource | undefined,
  parts: readonly HeldResource[],
): (HeldResource & { readonly parts?: readonly HeldResource[] }) | undefined {
  const [first] = parts;
  if (first === undefined) return whole;
  if (whole !== undefined && whole.holders.length > 0) return { ...whole, parts };
  const { kind, name } = first;
  const holders = parts.flatMap((part) => part.holders);
  const waiting = parts.flatMap((part) => part.waiting);
  return { kind, name, part: undefined, free: 0, waiting, ...whole, holders, parts };
}

/** Says how to end one of the parts that `id`, or anybody, holds. `undefined` if there is none. */
export function describeChoice(
  parts: readonly HeldResource[],
  id: string | undefined,
): string | undefined {
  const held = parts.filter(({ holders }) =>
    holders.some((holder) => id === undefined || holder.id === id),
  );
  const [first] = held;
  if (first === undefined) return undefined;
  const { kind, name } = first;
  const operands = id === undefined ? [name] : [name, id];
  const lines = held
    .slice(0, CHOICES_MAX)
    .map((part) => `  ${formatCommand('end', [kindOf(part), ...operands])}`);
  if (held.length > CHOICES_MAX) {
    lines.push(`\`${formatCommand('show', [kind, name])}\` lists all ${held.length}.`);
  }
  const advice = `Each part of ${kind} ${printable(name)} is held separately. Choose one to end:`;
  return [advice, ...lines].join('\n');
}
