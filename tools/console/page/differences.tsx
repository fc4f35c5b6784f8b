import { type Difference, differencesOf } from '../../../lib/config/document.ts';
import { findReorderings } from '../../admin/document/reorderings.ts';
import { typeChangeOf } from '../../admin/document/types.ts';
import { escaped } from '../../admin/format/text.ts';
import { Name } from './parts.tsx';

/** Differences between two documents, field by field. */
export function Differences({
  before,
  after,
}: {
  readonly before: unknown;
  readonly after: unknown;
}) {
  const differences = differencesOf(before, after);
  const reorderings = findReorderings(before, after);
  if (differences.length + reorderings.length === 0) return <p class="soft">No changes.</p>;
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
          <tr key={JSON.stringify(difference.path)}>
            <th scope="row">
              <Place path={difference.path} />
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
              <NewKind difference={difference} />
            </td>
          </tr>
        ))}
        {reorderings.map(({ path, ...keys }) => (
          <tr key={`order ${JSON.stringify(path)}`}>
            <th scope="row">
              order of keys in <Place path={path} />
            </th>
            <td>
              <del>
                <Json value={keys.before} />
              </del>
            </td>
            <td>
              <ins>
                <Json value={keys.after} />
              </ins>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Place({ path }: Pick<Difference, 'path'>) {
  return <Name text={path.join('.') || 'whole document'} />;
}

/** Points out a changed type, such as a number that became a string. Most schemas reject that. */
function NewKind({ difference }: { readonly difference: Difference }) {
  const change = typeChangeOf(difference);
  return change === undefined ? null : <span class="badge bad">was {change.before}</span>;
}

function Json({ value }: { readonly value: unknown }) {
  return <bdi>{escaped(JSON.stringify(value))}</bdi>;
}
