import type { Holdfast } from '../../lib/api/holdfast.ts';
import { runtimeOf } from '../../lib/core/runtime/runtime.ts';
import { type NamedEntry, names } from '../../lib/naming/index.ts';
import { formOf } from '../../lib/naming/names.ts';
import { nameResource, stampedNameRowOf } from '../../lib/naming/rows.ts';

/** A name that others can't claim. */
export interface NameView extends NamedEntry {
  /** `reserved` if its owner has released it with `holdMs`. That ends at `expiresAt`. */
  readonly state: 'claimed' | 'reserved';
}

/**
 * Shows who owns a name. Returns `undefined` if anyone can claim it. Costs up to four reads.
 *
 * @throws `invalid-argument`, and the table's errors
 */
export async function inspectName(
  holdfast: Holdfast,
  { scope, name }: { readonly scope: string; readonly name: string },
): Promise<NameView | undefined> {
  const entry = await names(holdfast, scope).resolve(name);
  if (entry !== undefined) return { ...entry, state: 'claimed' };
  const runtime = runtimeOf(holdfast);
  const form = formOf(name);
  const address = runtime.client.addressOf(nameResource(scope, form));
  const row = await runtime.retrying(`name '${form}'`).read(address, stampedNameRowOf);
  const { owner, display, until = 0 } = row ?? {};
  const isOver = until < runtime.client.time.asOf(row?.readAt).earliest;
  if (owner === undefined || display !== undefined || isOver) return undefined;
  const state = 'reserved';
  return { name: form, form, owner, meta: undefined, expiresAt: until, hold: undefined, state };
}
