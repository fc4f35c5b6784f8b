/** Puts what a call has returned or thrown into words that stay the same from run to run. */
import { REASON } from '../contract/trial.ts';

/** Times, ids, and counts of attempts differ without being wrong. */
const VOLATILE =
  /(Ms|At|Id)$|^(at|asOf|generation|id|token|term|cursor|since|until|attempts|revision|key|name|kind)$/;
const DEPTH_MAX = 2;

/** Other strings may be ids. */
const isWord = (value: unknown) => typeof value === 'string' && /^[a-z-]+$/i.test(value);

/** A hold has these objects, which its published type hides. */
const isInternal = (name: string, field: unknown) =>
  (name === 'grant' || name === 'state') && typeof field === 'object';

export function describeError(error: unknown): string {
  if (error === REASON) return "signal's reason";
  const { code, name } = Object(error);
  return typeof code === 'string' ? code : `threw ${name}`;
}

/** Returns the part of a result that a program acts on, such as `{allowed:true remaining:9}`. */
export function describeValue(value: unknown, depth = 0): string {
  if (typeof value === 'number' || typeof value === 'boolean' || isWord(value)) return `${value}`;
  if (typeof value !== 'object' || value === null || depth > DEPTH_MAX) return '';
  if (Array.isArray(value)) {
    return `[${value.map((each) => describeValue(each, depth + 1) || '_').join(' ')}]`;
  }
  const fields = Object.entries(value)
    .filter(([name, field]) => !VOLATILE.test(name) && !isInternal(name, field))
    .map(([name, field]) => [name, describeValue(field, depth + 1)])
    .filter(([, text]) => text !== '')
    .map((field) => field.join(':'));
  return fields.length === 0 ? '' : `{${fields.sort().join(' ')}}`;
}
