import { readFileSync } from 'node:fs';

/**
 * Reads a template of `templates/`, and does what CloudFormation does before it touches a resource:
 * it fills in the parameters, and drops what the conditions exclude. Like CloudFormation, it may
 * evaluate both branches of an `Fn::If`, so it throws if either is wrong.
 */
export function resolveTemplate(path: string, given: Readonly<Record<string, string>> = {}) {
  const text = readFileSync(path, 'utf8');
  const { Parameters } = JSON.parse(text);
  for (const [name, value] of Object.entries(given)) {
    const { AllowedPattern = '.*' } = Parameters[name];
    if (!new RegExp(`^(?:${AllowedPattern})$`).test(value)) throw new Error(`${name} is refused`);
  }
  const fill = (_: string, value: Node) =>
    given[value?.Ref] ?? Parameters[value?.Ref]?.Default ?? evaluate(value);
  const { Conditions = {} } = JSON.parse(text, fill);
  return JSON.parse(text, (key, value) => {
    if (Conditions[value?.Condition] === false) return undefined;
    const [condition, ifTrue, ifFalse] = value?.['Fn::If'] ?? [];
    if (condition === undefined) return fill(key, value);
    return Conditions[condition] ? ifTrue : ifFalse;
  });
}

type Node = ReturnType<typeof JSON.parse>;

/** Evaluates a function whose arguments are known. Leaves anything else as it is. */
function evaluate(value: Node): unknown {
  const [name, [first, second] = []] = Object.entries<Node>(Object(value)).find(([key]) =>
    /^Fn::(Equals|Split|Join|Select)$/.test(key),
  ) ?? [''];
  const isText = (part: unknown) => typeof part === 'string';
  if (name === 'Fn::Equals') return first === second;
  if (name === 'Fn::Split' && isText(second)) return second.split(first);
  if (name === 'Fn::Join' && second.every(isText)) return second.join(first);
  if (name !== 'Fn::Select' || !Array.isArray(second)) return value;
  if (first >= second.length) throw new Error(`Fn::Select has no value at index ${first}`);
  return second[first];
}
