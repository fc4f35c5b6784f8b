import type { Holdfast } from '../../../lib/api/holdfast.ts';
import { runtimeOf } from '../../../lib/core/runtime/runtime.ts';
import { stringOf } from '../../../lib/core/table/attribute.ts';
import { scanTable } from './scan-table.ts';

/** It is only a hint, which must not cost as much as the listing of a large table. */
const MEGABYTES_MAX = 5;

/** Where an instance looks, and where else it could. */
export interface Whereabouts {
  readonly table: string;
  readonly namespace: string;
  /** Namespaces that have rows, sorted. */
  readonly namespaces: readonly string[];
  /** False if the table is too large to find them all. */
  readonly isComplete: boolean;
}

/**
 * Finds the namespaces of the table, to explain an empty list. Scans up to 5 MB.
 *
 * @throws the same errors as `inspect`
 */
export async function findNamespaces(holdfast: Holdfast): Promise<Whereabouts> {
  const runtime = runtimeOf(holdfast);
  const { table, namespace } = runtime.client;
  const found = new Set<string>();
  let megabytes = 0;
  let isComplete = true;
  for await (const { items, next } of scanTable(runtime, { projection: 'pk' })) {
    for (const { pk } of items) {
      // The rows of the stack belong to no namespace.
      const [, name] = /^(?!_sentinel#)([^#]+)#[^#]+#/.exec(stringOf(pk)) ?? [];
      if (name !== undefined) found.add(name);
    }
    megabytes += 1;
    isComplete = next === undefined;
    if (megabytes === MEGABYTES_MAX) break;
  }
  return { table, namespace, namespaces: [...found].sort(), isComplete };
}
