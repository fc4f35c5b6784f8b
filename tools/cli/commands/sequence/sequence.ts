import type { Holdfast } from '../../../../lib/api/holdfast.ts';
import { sequence } from '../../../../lib/naming/index.ts';
import { transactions } from '../../../../lib/transaction/index.ts';
import { escaped } from '../../../admin/format/text.ts';
import { misuse } from '../../../admin/misuse.ts';
import type { Context } from '../../context.ts';
import type { CommandResult } from '../../terminal/result.ts';
import { scan } from '../../terminal/scan.ts';

/** `sequence next`: takes the next number. Each is given out once, and none is skipped. */
export async function next(holdfast: Holdfast, name: string): Promise<CommandResult> {
  const numbers = sequence(holdfast, name);
  const { value } = await transactions(holdfast, { tables: {} }).transact((tx) => tx.next(numbers));
  return { data: value, text: `${value}` };
}

interface AdvanceOptions {
  readonly to?: number | undefined;
  readonly by?: number | undefined;
  readonly all?: boolean | undefined;
}

/** `sequence advance`: moves one sequence forward, or all in the namespace. */
export async function advance(
  context: Context,
  only: string | undefined,
  { to, by, all = false }: AdvanceOptions,
): Promise<CommandResult> {
  const { holdfast } = context;
  if (all === (only !== undefined)) {
    throw misuse('give either the name of a sequence or --all');
  }
  if ((to === undefined) === (by === undefined)) {
    throw misuse('give either --to or --by');
  }
  const chosen =
    only === undefined ? (await scan(context, { only: 'sequences' })).sequences : [{ name: only }];
  const moved: { name: string; before: number; next: number }[] = [];
  for (const { name } of chosen) {
    const numbers = sequence(holdfast, name);
    // Every sequence is at 1 or beyond, so this only tells where it is.
    const before = await numbers.advanceTo(1);
    moved.push({ name, before, next: await numbers.advanceTo(to ?? before + (by ?? 0)) });
  }
  const lines = moved.map(({ name, before, next }) =>
    escaped(
      `${name}: the next number is ${next} (${next === before ? 'unchanged' : `was ${before}`})`,
    ),
  );
  return { data: moved, text: lines.join('\n') || 'There are no sequences.' };
}
