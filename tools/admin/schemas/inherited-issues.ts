import { differencesOf } from '../../../lib/config/document.ts';
import { type Path, valueAt } from '../../../lib/config/paths.ts';
import { describeIssues, type SchemaIssue } from '../../../lib/core/util/standard-schema.ts';

/** A document, and what the schema has found in it. */
interface Checked {
  readonly value: unknown;
  readonly issues: readonly SchemaIssue[];
}

/** Separates a change's own mistakes from older issues, which must not stop a kill switch. */
export function separateIssues(
  before: Checked,
  after: Checked,
): Record<'mistakes' | 'inherited', readonly string[]> {
  const known = new Set(describeIssues(splitIssues(before)));
  const mistakes: string[] = [];
  const inherited: string[] = [];
  for (const issue of splitIssues(after)) {
    const [line = ''] = describeIssues([issue]);
    const [old, now] = [before, after].map(({ value }) => valueAt(value, pathOf(issue)));
    const isInherited = known.has(line) && isUnaffected(old, now);
    (isInherited ? inherited : mistakes).push(line);
  }
  return { mistakes, inherited };
}

/**
 * True if the value of an issue is the same, except for booleans inside it. An object's issue that
 * stands with a switch on and off is not that switch's fault. Any other value may be wrong anew.
 */
function isUnaffected(old: unknown, now: unknown): boolean {
  return differencesOf(old, now).every(
    ({ path }) =>
      path.length > 0 && [old, now].every((value) => typeof valueAt(value, path) === 'boolean'),
  );
}

/**
 * zod reports the unknown keys of a strict object as one issue of the whole object. Unless each key
 * gets its own issue, a retired key would refuse the changes of all other keys.
 */
function splitIssues({ issues }: Checked): readonly SchemaIssue[] {
  // ArkType's issues and paths are subclasses of Array, whose `map` doesn't make a plain array.
  return [...issues].flatMap((issue) => {
    const { message, code, keys } = issue as SchemaIssue & Record<'code' | 'keys', unknown>;
    const path = pathOf(issue);
    if (code !== 'unrecognized_keys' || !Array.isArray(keys)) return [{ message, path }];
    return keys.map((key) => ({ message: 'Unrecognized key', path: [...path, key] }));
  });
}

function pathOf({ path = [] }: SchemaIssue): Path {
  return Array.from(path, (part) => String(typeof part === 'object' ? part.key : part));
}
