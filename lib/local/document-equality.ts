import type { Attribute } from '../table/attribute.ts';

/** A node of a condition, as dynalite has parsed it. Paths are arrays, values are attributes. */
export interface ConditionNode {
  readonly type: string;
  readonly name?: string;
  readonly args: readonly unknown[];
}

type Path = readonly (string | number)[];

/**
 * Rewrites each comparison of an attribute with a list or a map as comparisons of their members.
 * dynalite compares such values by identity, so it never finds them equal.
 */
export function withDocumentEquality(node: ConditionNode): ConditionNode {
  const { type, args } = node;
  if (type === 'and' || type === 'or' || type === 'not') {
    return { ...node, args: (args as ConditionNode[]).map(withDocumentEquality) };
  }
  if (type !== '=' && type !== '<>') return node;
  const path = args.find(Array.isArray);
  const value = (args as Attribute[]).find((operand) => 'L' in operand || 'M' in operand);
  if (path === undefined || value === undefined) return node;
  return type === '=' ? equals(path, value) : { type: 'not', args: [equals(path, value)] };
}

function equals(path: Path, value: Attribute): ConditionNode {
  if (!('L' in value || 'M' in value)) return { type: '=', args: [path, value] };
  const members = 'L' in value ? [...value.L.entries()] : Object.entries(value.M);
  const size = { type: 'function', name: 'size', args: [path] };
  return allOf([
    { type: 'function', name: 'attribute_type', args: [path, { S: 'L' in value ? 'L' : 'M' }] },
    { type: '=', args: [size, { N: `${members.length}` }] },
    ...members.map(([name, member]) => equals([...path, name], member)),
  ]);
}

/** Builds a balanced tree, because dynalite evaluates it recursively and lists can be long. */
function allOf(nodes: readonly ConditionNode[]): ConditionNode {
  if (nodes.length === 1) return nodes[0] as ConditionNode;
  const half = Math.floor(nodes.length / 2);
  return { type: 'and', args: [allOf(nodes.slice(0, half)), allOf(nodes.slice(half))] };
}
