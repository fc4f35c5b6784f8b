import { conjunct } from '../../core/hold/fence.ts';
import type { Statement } from '../../core/table/engine.ts';

const PLACEHOLDER = /[#:]\w+/g;

/**
 * Adds the condition of `other` to a statement, because DynamoDB takes only one statement for each
 * item. Renames its placeholders, which may mean something else in `statement`.
 */
export function withConditionOf(statement: Statement, other: Statement | undefined): Statement {
  if (!other?.condition) return statement;
  const names = { ...statement.names };
  const values = { ...statement.values };
  const aliases = new Map<string, string>();
  for (const placeholder of new Set(other.condition.match(PLACEHOLDER))) {
    let alias = placeholder;
    for (let number = 1; alias in names || alias in values; number += 1) {
      alias = `${placeholder}_${number}`;
    }
    const [name, value] = [other.names?.[placeholder], other.values?.[placeholder]];
    if (name !== undefined) names[alias] = name;
    if (value !== undefined) values[alias] = value;
    aliases.set(placeholder, alias);
  }
  const added = other.condition.replace(PLACEHOLDER, (each) => aliases.get(each) ?? each);
  const parts = statement.condition ? [statement.condition, added] : [added];
  return {
    ...statement,
    condition: parts.map(conjunct).join(' AND '),
    names: unlessEmpty(names),
    values: unlessEmpty(values),
  };
}

/** DynamoDB refuses empty maps of placeholders. */
export function unlessEmpty<Placeholders extends object>(map: Placeholders | undefined) {
  return Object.keys(map ?? {}).length > 0 ? map : undefined;
}
