import type { Holdfast } from '../../../../lib/api/holdfast.ts';
import { escaped, formatFacts, isoTime, kindOf, printable } from '../../../admin/format/text.ts';
import { inspectName } from '../../../admin/names.ts';
import { type CommandResult, EXIT } from '../../terminal/result.ts';
import { describePlace } from '../../terminal/scan.ts';

/** `show name`: shows who owns a name. */
export async function showName(
  holdfast: Holdfast,
  scope: string,
  name: string,
): Promise<CommandResult> {
  const found = await inspectName(holdfast, { scope, name });
  if (found === undefined) {
    const title = `${printable(name)} of ${printable(scope)}`;
    const text = `Nobody owns ${title} ${describePlace(holdfast)}.`;
    return { data: null, text, exitCode: EXIT.no };
  }
  const { state, owner, expiresAt, hold, meta } = found;
  const text = formatFacts({
    Name: printable(found.name),
    State: state === 'claimed' ? state : 'released, and reserved for its last owner',
    Owner: printable(owner),
    Until: expiresAt && isoTime(expiresAt),
    'Ends with': hold && [kindOf(hold), hold.name, 'held by', hold.id].map(printable).join(' '),
    Meta: meta === undefined ? undefined : escaped(JSON.stringify(meta)),
  });
  return { data: found, text };
}
