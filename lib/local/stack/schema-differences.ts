import { type KeySchema, listIndexes, type Schema } from '../engine/schema.ts';

/** Describes each key or index in which a stored table differs from its definition. */
export function listSchemaDifferences(stored: Schema, defined: Schema): string[] {
  const [actualParts, wantedParts] = [describeParts(stored), describeParts(defined)];
  return [...new Set([...actualParts.keys(), ...wantedParts.keys()])].flatMap((part) => {
    const [actual, wanted] = [actualParts.get(part), wantedParts.get(part)];
    if (actual === wanted) return [];
    if (actual === undefined) return [`${part} is missing`];
    if (wanted === undefined) return [`${part} still exists`];
    return [`${part} is ${actual} instead of ${wanted}`];
  });
}

/** Describes the primary key and each index, so that equal parts have equal descriptions. */
function describeParts(table: Schema): Map<string, string> {
  const parts = new Map([['the primary key', describeKey(table, table.KeySchema)]]);
  for (const { kind, IndexName, KeySchema, Projection } of listIndexes(table)) {
    const attributes = [...(Projection.NonKeyAttributes ?? [])].sort();
    const projection = [Projection.ProjectionType, ...attributes].join(' ');
    parts.set(
      `the ${kind.toLowerCase()} index '${IndexName}'`,
      `${describeKey(table, KeySchema)} with the projection ${projection}`,
    );
  }
  return parts;
}

function describeKey({ AttributeDefinitions }: Schema, key: KeySchema): string {
  const types = new Map(AttributeDefinitions.map((it) => [it.AttributeName, it.AttributeType]));
  return `(${key.map(({ AttributeName: name }) => `${name}: ${types.get(name)}`).join(', ')})`;
}
