import { isWithin, type Path, withValue } from '../../../../../lib/config/paths.ts';
import { formatPath } from '../../../../admin/document/paths.ts';
import { refusal } from '../../../../admin/document/refusal.ts';
import { misuse } from '../../../../admin/misuse.ts';
import type { CopiedDefault } from '../../../../admin/schemas/judge-change.ts';
import type { Terminal } from '../../../terminal/terminal.ts';
import type { Edit } from './parse-edits.ts';
import { type ResolvedEdit, resolveEdit, type Settings } from './resolve-edit.ts';

interface AppliedEdits {
  readonly after: unknown;
  readonly copied: readonly CopiedDefault[];
  /** The objects that were made to hold a new key. */
  readonly created: readonly Path[];
  /** Describes each key that was to be removed, and is gone already. */
  readonly absences: readonly string[];
  /** All keys that the edits name, also those whose values stay the same. */
  readonly paths: readonly Path[];
}

/** Applies all edits, or throws. Their order has no meaning. */
export function applyEdits(
  terminal: Terminal,
  settings: Settings,
  edits: readonly Edit[],
): AppliedEdits {
  const resolved = edits.map((edit) => resolveEdit(terminal, settings, edit));
  refuseOverlap(resolved);
  const absences = resolved.flatMap(({ absence }) => absence ?? []);
  const effective = resolved.filter(({ absence }) => absence === undefined);
  // A key that is gone must not stop the kill switch beside it. Alone, it may be a typo.
  if (effective.length === 0) throw refusal(settings.name, absences.join('; '));
  const copied = effective.flatMap((edit) => edit.copied ?? []);
  let after = settings.stored;
  for (const { path, value } of [...copied, ...effective]) after = withValue(after, path, value);
  const created = effective.flatMap((edit) => edit.created ?? []);
  return { after, copied, created, absences, paths: resolved.map(({ path }) => path) };
}

function refuseOverlap(edits: readonly ResolvedEdit[]): void {
  for (const outer of edits) {
    const inner = edits.find((edit) => edit !== outer && isWithin(edit.path, outer.path));
    if (inner === undefined) continue;
    throw misuse(`${formatPath(inner.path)} is changed twice`);
  }
}
