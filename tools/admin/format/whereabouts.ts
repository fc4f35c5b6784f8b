import type { Whereabouts } from '../scan/namespaces.ts';
import { printable } from './text.ts';

/** Number of other namespaces to name. */
const NAMESPACES_MAX = 20;

/** Explains an empty list. */
export function describeWhereabouts(whereabouts: Whereabouts): string {
  const { table, namespace, namespaces, isComplete } = whereabouts;
  const here = `This is namespace ${printable(namespace)} of table ${printable(table)}.`;
  const others = namespaces.filter((each) => each !== namespace).map(printable);
  if (others.length > 0) {
    const isCut = !isComplete || others.length > NAMESPACES_MAX;
    const named = others.slice(0, NAMESPACES_MAX).join(', ');
    const advice = 'Choose one with --namespace or HOLDFAST_NAMESPACE.';
    return `${here} Other namespaces${isCut ? ' include' : ':'} ${named}. ${advice}`;
  }
  if (!isComplete) return here;
  if (namespaces.length > 0) return `${here} It has no other namespace.`;
  return `${here} The table has no rows of Holdfast: check HOLDFAST_TABLE and the region.`;
}
