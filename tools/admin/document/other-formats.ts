/** Recognizes formats of settings that are not read, so that the error can name them. */
import { HoldfastError } from '../../../lib/core/util/errors.ts';
import type { Advice } from './advice.ts';

const BY_NAME: readonly (readonly [RegExp, string])[] = [
  [/\.toml$/i, 'TOML'],
  [/\.properties$/i, 'a properties file'],
  [/\.ini$/i, 'an INI file'],
  [/\.env(\.(?!jsonc?$|ya?ml$)\w+)*$/i, 'a .env file'],
];
const BLANK_OR_COMMENT = /^($|[#;]|! )/;
const SECTION = /^\[\[?[\w."' -]+\]\]?\s*(#.*)?$/;
const ASSIGNMENT = /^(export )?[\w.-]+\s*=/;
const VARIABLE = /^(export \w+=|[A-Z][A-Z\d_]*=[^=])/;

/**
 * Only for a text that gave no document, or a single string. The message quotes nothing, because
 * such files often hold secrets.
 *
 * @throws `invalid-argument` if the text is in one of these formats
 */
export function refuseOtherFormat(text: string, name: string, advice: Advice): void {
  const format = findFormat(text, name);
  if (format === undefined) return;
  const cause = `${name} looks like ${format}, but only JSON and YAML are accepted`;
  throw new HoldfastError('invalid-argument', `${cause}: ${advice.otherFormat}`);
}

function findFormat(text: string, name: string): string | undefined {
  const lines = text.split('\n').map((line) => line.trim());
  const [first = '', ...rest] = lines.filter((line) => !BLANK_OR_COMMENT.test(line));
  const hasAssignments = rest.some((line) => ASSIGNMENT.test(line));
  const named = BY_NAME.find(([pattern]) => pattern.test(name))?.[1];
  if (SECTION.test(first) && hasAssignments) return named ?? 'TOML or an INI file';
  if (!/^\w/.test(first)) return undefined;
  if (named !== undefined) return named;
  if (VARIABLE.test(first)) return 'a .env file';
  // A single line, such as `host=db port=5432`, may be meant as text.
  const isList = ASSIGNMENT.test(first) && hasAssignments;
  return isList ? 'a properties file, TOML, or a .env file' : undefined;
}
