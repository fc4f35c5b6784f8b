import type { Attribute, Attributes } from '../attribute.ts';
import type { Query } from '../engine.ts';
import { holds, nameOf, operandIn, scopeOf } from './condition.ts';
import { type Condition, type Operand, parseKeyCondition } from './expression.ts';
import { InvalidRequest } from './invalid-request.ts';
import { checkPlaceholders } from './placeholders.ts';
import type { KeyNames } from './table.ts';
import { orderOf, stored } from './value.ts';

interface KeyCondition {
  readonly partitionKey: Attribute;
  /** Returns true for items of the partition within the range of sort keys. */
  readonly matches: (item: Attributes) => boolean;
}

/** Parses a `KeyConditionExpression`: a partition key, and optionally a range of sort keys. */
export function readKeyCondition(query: Query, keyNames: KeyNames): KeyCondition {
  const parsed = parseKeyCondition(query.where);
  checkPlaceholders(query, parsed);
  const scope = scopeOf(undefined, { names: query.names, values: stored(query.values ?? {}) });
  const { tree } = parsed;
  const parts = tree.kind === 'and' ? [tree.left, tree.right] : [tree];
  const [partitionKey, sortKey] = keyNames;
  let value: Attribute | undefined;
  for (const part of parts) {
    const operand = operandOf(part);
    const name = operand?.kind === 'path' ? nameOf(operand.path[0], scope) : undefined;
    if (name === partitionKey && part.kind === 'compare' && part.comparator === '=') {
      value = part.right.kind === 'value' ? scope.values[part.right.name] : undefined;
    } else if (name === undefined || name !== sortKey) {
      throw new InvalidRequest('Query key condition not supported');
    }
    if (part.kind === 'between')
      checkBounds(operandIn(part.low, scope), operandIn(part.high, scope));
  }
  if (value === undefined) {
    throw new InvalidRequest(`Query condition missed key schema element: ${partitionKey}`);
  }
  return { partitionKey: value, matches: (item) => holds(tree, { ...scope, item }) };
}

function checkBounds(low: Attribute | undefined, high: Attribute | undefined): void {
  if (low === undefined || high === undefined || (orderOf(low, high) ?? 0) <= 0) return;
  throw new InvalidRequest(
    'The BETWEEN operator requires upper bound to be greater than or equal to lower bound',
  );
}

/**
 * Returns the operand that a condition tests, or `undefined` if it can't be part of a key
 * condition.
 */
function operandOf(part: Condition): Operand | undefined {
  if (part.kind === 'compare') return part.comparator === '<>' ? undefined : part.left;
  return part.kind === 'between' || part.kind === 'begins_with' ? part.operand : undefined;
}
