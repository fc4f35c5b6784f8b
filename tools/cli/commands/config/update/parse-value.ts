import type { Path } from '../../../../../lib/config/paths.ts';
import { PUBLISHING_ADVICE } from '../../../../admin/document/advice.ts';
import { DocumentChecks } from '../../../../admin/document/checks.ts';
import { parseJson } from '../../../../admin/document/json.ts';
import { formatPath } from '../../../../admin/document/paths.ts';
import type { ParsedDocument } from '../../../../admin/document/read.ts';
import { misuse } from '../../../../admin/misuse.ts';
import type { Terminal } from '../../../terminal/terminal.ts';

const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i;
const BOOLEAN = /^(true|false)$/;
/** What an unset variable, a failed `jq`, and a `jq` without `-r` leave behind. */
const DOUBTFUL_TEXT = /^(|null|".*")$/s;

/** Parses JSON with the checks of a file. @throws `invalid-argument` */
export function parseJsonValue(terminal: Terminal, path: Path, text: string): ParsedDocument {
  const source = `the value of ${formatPath(path)}`;
  const checks = new DocumentChecks(source, text, PUBLISHING_ADVICE);
  const value = parseJson(text, checks);
  if (value === undefined) throw misuse(`${source} is empty`);
  for (const warning of checks.warnings) terminal.warn(warning);
  return { value, warnings: checks.warnings, doubts: checks.doubts };
}

/** Reads text as the type that a setting has now. `undefined` if that would take a guess. */
export function parseLike(terminal: Terminal, current: unknown, path: Path, text: string): unknown {
  if (typeof current === 'string') return DOUBTFUL_TEXT.test(text) ? undefined : text;
  const allows = (type: string) => current === null || typeof current === type;
  if (allows('number') && NUMBER.test(text)) return parseJsonValue(terminal, path, text).value;
  if (allows('boolean') && BOOLEAN.test(text)) return text === 'true';
  if (current !== null || /^[[{]/.test(text)) return undefined;
  return text === 'null' ? null : parseLike(terminal, '', path, text);
}

/** Says what {@link parseLike} accepts for a setting. */
export function describeExpected(current: unknown): string {
  if (typeof current === 'number') return 'a number';
  if (typeof current === 'boolean') return 'true or false';
  if (typeof current === 'string') return 'text that is not empty, null, or in double quotes';
  if (Array.isArray(current)) return 'the index of one element of this array, after a dot';
  return current === null
    ? 'a number, true, false, or plain text'
    : 'a key inside of it, after a dot';
}
