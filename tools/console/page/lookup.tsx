import type { TargetedKeyboardEvent, TargetedSubmitEvent } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { printable } from '../../admin/format/text.ts';
import type { RowCount } from '../../admin/scan/overview.ts';
import type { ApiError } from './client.ts';
import { Failure, NameLink, Table } from './parts.tsx';
import { linkTo } from './route.ts';

interface Field {
  readonly label: string;
  readonly value?: string | undefined;
  readonly suggestions?: readonly RowCount[] | undefined;
  /** Says what an empty field means. Without it, the field is required. */
  readonly placeholder?: string;
}

interface LookupProps {
  /** First part of the address to open. Each field adds a part. */
  readonly view: string;
  readonly fields: readonly Field[];
  /** Makes the parts of the address from the fields' values. Its error is shown. */
  readonly resolve?: (values: string[]) => Promise<string[]>;
}

/** Opens something that is in no list, because there are too many or they may be secret. */
export function Lookup({ view, fields, resolve }: LookupProps) {
  const [failure, setFailure] = useState<ApiError>();
  const open = async (event: TargetedSubmitEvent<HTMLFormElement>) => {
    event.preventDefault();
    const inputs = [...event.currentTarget.querySelectorAll('input')];
    const values = inputs.map(({ value }) => parseTyped(value));
    try {
      location.hash = linkTo(view, ...(resolve ? await resolve(values) : values));
      setFailure(undefined);
    } catch (error) {
      setFailure(error as ApiError);
    }
  };
  useEffect(() => {
    // A click in the list has filled in the first field, so the user goes on with the next.
    const next = fields.findIndex(({ value }) => value === undefined);
    if (!resolve && next > 0 && fields[0]?.value) document.getElementById(`field-${next}`)?.focus();
  }, []);
  return (
    <>
      <form class="lookup" onSubmit={open}>
        {fields.map(({ label, value, suggestions = [], placeholder }, index) => (
          <div key={label}>
            <label for={`field-${index}`}>{label}</label>
            <input
              id={`field-${index}`}
              defaultValue={value && printable(value)}
              list={suggestions.length > 0 ? `suggestions-${index}` : undefined}
              placeholder={placeholder}
              required={placeholder === undefined}
              autocomplete="off"
              autocapitalize="off"
              spellcheck={false}
            />
            <datalist id={`suggestions-${index}`}>
              {suggestions.map(({ name }) => (
                <option key={name} value={printable(name)} />
              ))}
            </datalist>
          </div>
        ))}
        <button type="submit" class="primary">
          Look up
        </button>
      </form>
      <Failure failure={failure} />
    </>
  );
}

/** Undoes `printable`, so that a key with a line break can be typed. Other quotes are kept. */
function parseTyped(text: string): string {
  try {
    const parsed: unknown = JSON.parse(text);
    // Half of a surrogate pair fits in no address, and in no key.
    const isText = typeof parsed === 'string' && !/\p{Cs}/u.test(parsed);
    return isText && printable(parsed) === text ? parsed : text;
  } catch {
    return text;
  }
}

interface RowCountsProps {
  readonly view: string;
  readonly title: string;
  readonly counts: readonly RowCount[];
}

/** Names for the first field of a {@link Lookup}. A click fills it in. */
export function RowCounts({ view, title, counts }: RowCountsProps) {
  return (
    <Table title={title} columns={{ [title]: '', Rows: 'short' }}>
      {counts.map(({ name, rows }) => (
        <tr key={name}>
          <td>
            <NameLink class="row-link" href={linkTo(view, name)} text={name} />
          </td>
          <td>{rows.toLocaleString()}</td>
        </tr>
      ))}
    </Table>
  );
}

/** Opens a lock by its name, which needs no scan. */
export function LockLookup({ id, label }: { readonly id: string; readonly label: string }) {
  const open = ({ key, currentTarget: { value } }: TargetedKeyboardEvent<HTMLInputElement>) => {
    if (key === 'Enter' && value !== '') location.hash = linkTo('held', 'lock', value);
  };
  return (
    <search>
      <label for={id}>{label}</label>
      <input id={id} type="search" placeholder="Exact name" onKeyDown={open} />
    </search>
  );
}
