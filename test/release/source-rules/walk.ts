/** A node of the syntax tree (ESTree with TypeScript). */
export interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly [key: string]: unknown;
}

/** Position of a node in the tree. */
export interface Place {
  readonly parent: Node | undefined;
  /** Property of the parent that contains the node. */
  readonly key: string;
}

/** Tells `walk` to visit the children of a node or to skip them. */
export type Next = 'into' | 'past';

/** Visits `root` and all nodes below it, parents first. */
export function walk(
  root: Node,
  visit: (node: Node, place: Place) => Next,
  place: Place = { parent: undefined, key: '' },
): void {
  if (visit(root, place) === 'past') return;
  for (const key in root) {
    const value = root[key];
    if (typeof value !== 'object') continue;
    for (const child of Array.isArray(value) ? value : [value]) {
      if (isNode(child)) walk(child, visit, { parent: root, key });
    }
  }
}

export function isNode(value: unknown): value is Node {
  return typeof value === 'object' && value !== null && 'type' in value && 'start' in value;
}

/** Name of an identifier. */
export function nameOf(node: unknown): string | undefined {
  return isNode(node) && node.type === 'Identifier' ? String(node.name) : undefined;
}

/** TypeScript nodes that are expressions. All others are types, which don't exist at run time. */
const TYPED_EXPRESSIONS = new Set([
  'TSAsExpression',
  'TSSatisfiesExpression',
  'TSNonNullExpression',
  'TSTypeAssertion',
  'TSInstantiationExpression',
  'TSParameterProperty',
  'TSExportAssignment',
]);

export function isType(node: Node): boolean {
  return node.type.startsWith('TS') && !TYPED_EXPRESSIONS.has(node.type);
}
