import { differencesOf } from '../../../../lib/config/document.ts';
import { formatPath } from '../../../admin/document/paths.ts';
import { typeChangeOf } from '../../../admin/document/types.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import { describeChangedKeys } from './changed-keys.ts';
import { title } from './wording.ts';

const TYPE_WARNINGS_MAX = 20;

/**
 * Prints a note if the document or a key is new, as after a mistyped name, and warns of each value
 * whose type has changed, which most schemas reject.
 */
export function pointOutSurprises(
  terminal: Terminal,
  name: string,
  before: unknown,
  after: unknown,
): void {
  if (before === undefined) terminal.inform(`created the new ${title(name)}`);
  for (const line of describeChangedKeys(differencesOf(before, after))) terminal.inform(line);
  warnOfTypeChanges(terminal, before, after);
}

export function warnOfTypeChanges(terminal: Terminal, before: unknown, after: unknown): void {
  const warnings = differencesOf(before, after).flatMap((difference) => {
    const change = typeChangeOf(difference);
    return change
      ? [`${formatPath(difference.path)} was ${change.before}, and is now ${change.after}`]
      : [];
  });
  if (warnings.length > TYPE_WARNINGS_MAX) {
    warnings.splice(TYPE_WARNINGS_MAX, Infinity, 'further changes of type are not shown');
  }
  for (const warning of warnings) terminal.warn(warning);
}
