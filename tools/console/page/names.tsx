import { kindOf, printable } from '../../admin/format/text.ts';
import type { NameView } from '../../admin/names.ts';
import type { RowCount } from '../../admin/scan/overview.ts';
import { linkOf } from './held.tsx';
import { Json } from './json.tsx';
import { useLive } from './live.ts';
import { Lookup, RowCounts } from './lookup.tsx';
import { Facts, Failure, Headline, Moment, Name, NameLink } from './parts.tsx';
import { EmptyList, Whereabouts } from './whereabouts.tsx';

/** Short, because each poll takes at most three reads. */
const POLL_MS = 2_000;

interface NamesProps {
  /** Unknown without a scan. */
  readonly directories: readonly RowCount[] | undefined;
  readonly scope: string;
  readonly name: string | undefined;
}

/** The directories of names, or one name in one of them. */
export function NamesView({ directories, scope, name }: NamesProps) {
  const fields = [
    { label: 'Directory', value: scope, suggestions: directories },
    { label: 'Name', value: name },
  ];
  const lookup = <Lookup view="names" fields={fields} />;
  if (name !== undefined) {
    return (
      <>
        <NameDetails scope={scope} name={name} />
        {lookup}
      </>
    );
  }
  return (
    <>
      <Headline title="Names">
        <p>Find out who owns a name.</p>
      </Headline>
      {lookup}
      {directories?.length === 0 ? (
        <EmptyList code="await names(holdfast, 'users').claim('zoe', { owner: 'user/7' });">
          No names yet. To claim one:
        </EmptyList>
      ) : (
        directories && <RowCounts view="names" title="Directories" counts={directories} />
      )}
    </>
  );
}

function NameDetails({ scope, name }: { readonly scope: string; readonly name: string }) {
  const { data: entry, failure } = useLive('owner', { scope, name }, () => POLL_MS);
  return (
    <>
      <header class="headline">
        <p class="kind">
          name in <Name text={scope} />
        </p>
        <h1>
          <Name text={entry?.name ?? name} />
        </h1>
      </header>
      <Failure failure={failure} />
      {entry === null && (
        <section>
          <p>Nobody owns it.</p>
          <Whereabouts />
        </section>
      )}
      {entry && <Claim entry={entry} />}
    </>
  );
}

function Claim({ entry: { state, owner, expiresAt, hold, meta } }: { readonly entry: NameView }) {
  const facts = {
    State: (
      <>
        <span class={`badge ${state === 'claimed' ? 'good' : 'waits'}`}>{state}</span>
        {state === 'reserved' && ' Released, and kept for its last owner.'}
      </>
    ),
    Owner: <Name text={owner} />,
    Until: expiresAt && <Moment at={expiresAt} />,
    'Ends with': hold && (
      <>
        {printable(kindOf(hold))} <NameLink href={linkOf(hold)} text={hold.name} />
      </>
    ),
  };
  return (
    <>
      <section class="panel">
        <Facts facts={facts} />
      </section>
      {meta !== undefined && (
        <section>
          <h2>Metadata</h2>
          <Json value={meta} />
        </section>
      )}
    </>
  );
}
