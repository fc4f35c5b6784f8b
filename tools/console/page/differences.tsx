import { useState } from 'preact/hooks';
import type { Difference } from '../../../lib/config/document.ts';
import { findChanges } from '../../admin/document/reorderings.ts';
import { typeChangeOf } from '../../admin/document/types.ts';
import { escaped } from '../../admin/format/text.ts';
import { Name } from './parts.tsx';

/** Characters of a value that are shown at first. */
const CHARACTERS_MAX = 500;
/** Differences that are shown at first. Thousands take seconds to draw, and bury a dialog's fields. */
const ROWS_MAX = 50;

/** Differences between two documents, field by field. */
export function Differences({
  before,
  after,
}: {
  readonly before: unknown;
  readonly after: unknown;
}) {
  const [isWhole, setWhole] = useState(false);
  const differences = findChanges(before, after);
  if (differences.length === 0) return <p class="soft">No changes.</p>;
  if (isWhole || differences.length <= ROWS_MAX) return <Rows differences={differences} />;
  return (
    <>
      <Rows differences={differences.slice(0, ROWS_MAX)} />
      <p class="warning">
        These are only the first {ROWS_MAX} differences.{' '}
        <button type="button" onClick={() => setWhole(true)}>
          Show all {differences.length.toLocaleString()}
        </button>
      </p>
    </>
  );
}

function Rows({ differences }: { readonly differences: ReturnType<typeof findChanges> }) {
  return (
    <table class="differences">
      <caption class="hidden">Differences</caption>
      <thead>
        <tr>
          <th>Where</th>
          <th>Before</th>
          <th>After</th>
        </tr>
      </thead>
      <tbody>
        {differences.map((difference) => (
          <tr key={JSON.stringify([difference.kind, difference.path])}>
            <th scope="row">
              {difference.kind === 'reordered' && 'order of keys in '}
              <Name text={difference.path.join('.') || 'whole document'} />
            </th>
            <td>
              {'before' in difference ? (
                <del>
                  <Json value={difference.before} />
                </del>
              ) : (
                <span class="soft">not set</span>
              )}
            </td>
            <td>
              {'after' in difference ? (
                <ins>
                  <Json value={difference.after} />
                </ins>
              ) : (
                <span class="badge bad">removed</span>
              )}
              {difference.kind !== 'reordered' && <NewKind difference={difference} />}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** Points out a changed type, such as a number that became a string. Most schemas reject that. */
function NewKind({ difference }: { readonly difference: Difference }) {
  const change = typeChangeOf(difference);
  return change === undefined ? null : <span class="badge bad">was {change.before}</span>;
}

/** An array counts as one value, and can have hundreds of kilobytes. */
function Json({ value }: { readonly value: unknown }) {
  const [isWhole, setWhole] = useState(false);
  const text = escaped(JSON.stringify(value));
  if (isWhole || text.length <= CHARACTERS_MAX) return <bdi>{text}</bdi>;
  return (
    <>
      <bdi>{text.slice(0, CHARACTERS_MAX).toWellFormed()}…</bdi>{' '}
      <button type="button" onClick={() => setWhole(true)}>
        Show all {text.length.toLocaleString()} characters
      </button>
    </>
  );
}
