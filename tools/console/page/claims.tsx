import { CLAIM_RISK, describeClaimRelease } from '../../admin/format/holds.ts';
import { CLAIMS, type HolderView } from '../../admin/scan/overview.ts';
import type { ChangeSet } from '../scanner.ts';
import { Action } from './action.tsx';
import { RecentChanges } from './changes.tsx';
import { mutate } from './client.ts';
import { count } from './held.tsx';
import { useLive } from './live.ts';
import { useOperator } from './operator.ts';
import { ByCommand, Facts, Failure, Headline, Moment, Name } from './parts.tsx';
import { Whereabouts } from './whereabouts.tsx';

/** Short, because each poll reads one row. */
const POLL_MS = 2_000;

interface ClaimsProps {
  readonly name: string;
  readonly changeSets: readonly ChangeSet[];
}

/** The claims of one name, oldest first. Needs no scan. */
export function ClaimsView({ name, changeSets }: ClaimsProps) {
  const address = { kind: CLAIMS, name };
  const { data: resource, failure, refresh } = useLive('thing', address, () => POLL_MS);
  return (
    <>
      <Headline kind={CLAIMS} title={<Name text={name} />}>
        {resource === null && <p>Nobody has a claim.</p>}
        {resource && (
          <p>
            {count(resource.holders.length, 'owner has', 'owners have')} a claim. The limit is in
            your programs, not in the table.
          </p>
        )}
      </Headline>
      <Failure failure={failure} />
      {resource === null && <Whereabouts />}
      {resource && (
        <section>
          <h2>Owners, oldest first</h2>
          <ul class="rail">
            {resource.holders.map((claim) => (
              <Owner
                key={`${claim.token} ${claim.id}`}
                name={name}
                claim={claim}
                refresh={refresh}
              />
            ))}
          </ul>
        </section>
      )}
      <RecentChanges {...address} changeSets={changeSets} />
    </>
  );
}

interface OwnerProps {
  readonly name: string;
  readonly claim: HolderView;
  readonly refresh: () => Promise<void>;
}

function Owner({ name, claim: { id: owner, token, since, endsAt }, refresh }: OwnerProps) {
  const { canWrite, rescan, notify } = useOperator();
  const release = async () => {
    const outcome = await mutate('end', { kind: CLAIMS, name, id: owner, token });
    notify(describeClaimRelease(owner, { wasReleased: outcome === 'removed' }));
    void rescan();
    await refresh();
  };
  const question = (
    <>
      Take <Name text={name} /> from <Name text={owner} />?
    </>
  );
  const facts = {
    Since: <Moment at={since} />,
    Expires: <Moment at={endsAt} />,
    Token: <code>{token}</code>,
  };
  return (
    <li>
      <div class="holder">
        <strong>
          <Name text={owner} />
        </strong>
        {canWrite && (
          <Action label="Release" question={question} isHarmful run={release}>
            <p class="warning">{CLAIM_RISK}</p>
          </Action>
        )}
      </div>
      <Facts facts={facts} />
      {!canWrite && <ByCommand label="Release" command="end" operands={[CLAIMS, name, owner]} />}
    </li>
  );
}
