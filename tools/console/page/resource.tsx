import {
  BEYOND_NOTICE,
  describeEnd,
  describeEndRisk,
  describeRemainingLease,
  END_OUTCOMES,
  END_OVERLAP,
  UNLISTED_CALLERS,
} from '../../admin/format/holds.ts';
import { hasParts, isMembership } from '../../admin/format/parts.ts';
import { jsonLines, kindOf, printable } from '../../admin/format/text.ts';
import type { HeldResource, HolderView } from '../../admin/scan/overview.ts';
import type { ChangeSet } from '../scanner.ts';
import { Action, type Fields } from './action.tsx';
import { RecentChanges } from './changes.tsx';
import { mutate } from './client.ts';
import { ResourceEndings } from './endings.tsx';
import { count, isDead, waiterCount } from './held.tsx';
import { HeldParts } from './held-parts.tsx';
import { Value } from './leaders.tsx';
import { useLive } from './live.ts';
import { OnceLookup, OnceOutcome } from './once.tsx';
import { useOperator } from './operator.ts';
import {
  ByCommand,
  Empty,
  Facts,
  Failure,
  Headline,
  Moment,
  Name,
  NameLink,
  Part,
  Since,
} from './parts.tsx';
import { linkTo } from './route.ts';
import { useTime } from './time.ts';

/** Short, because each poll reads only a few rows. */
const POLL_MS = 2_000;

interface ResourceProps {
  readonly kind: string;
  readonly name: string;
  readonly part: string | undefined;
  readonly changeSets: readonly ChangeSet[];
}

/** The units of other kinds are places in a row, which mean nothing to an operator. */
const KINDS_WITH_UNITS: readonly string[] = ['semaphore', 'quota'];

/** A lock or anything else that can be held, with its holders and waiters. */
export function ResourceView({ kind, name, part, changeSets }: ResourceProps) {
  const address = { kind, name, ...(part !== undefined && { part }) };
  const { data: resource, at, failure, refresh } = useLive('thing', address, () => POLL_MS);
  const { holders = [], waiting = [], free = 0 } = resource ?? {};
  const isOnce = kind === 'once';
  const hasOnlyParts = hasParts(address) && holders.length === 0;
  const showsFree = free > 0 && KINDS_WITH_UNITS.includes(kind);
  return (
    <>
      <Headline
        kind={part === undefined ? kind : `${kind} ${printable(part)}`}
        title={<Name text={name} />}
      >
        {resource !== undefined && !isOnce && !hasOnlyParts && (
          <Sentence resource={resource} at={at} />
        )}
      </Headline>
      {isOnce ? <OnceOutcome name={name} /> : <Failure failure={failure} />}
      {hasParts(address) && <HeldParts kind={kind} name={name} whole={resource} />}
      <div class="sides">
        {holders.length > 0 && (
          <section>
            <h2>
              {isMembership(address) ? 'Members' : 'Held by'}{' '}
              {showsFree && <span class="soft">({free} free)</span>}
            </h2>
            <ul class="rail">
              {holders.map((holder) => (
                <Holder
                  key={`${holder.id} ${holder.token}`}
                  resource={address}
                  holder={holder}
                  hasDied={isDead(holder, at)}
                  refresh={refresh}
                />
              ))}
            </ul>
          </section>
        )}
        {resource && <WaitQueue resource={resource} />}
      </div>
      {resource !== undefined && kind === 'lock' && holders.length + waiting.length === 0 && (
        <Empty code={`await using hold = await holdfast.lock(${jsonLines(name)}).acquire();`}>
          The next process to ask gets it right away:
        </Empty>
      )}
      <ResourceEndings {...address} />
      <RecentChanges {...address} changeSets={changeSets} />
      {isOnce && <OnceLookup name={name} />}
    </>
  );
}

function WaitQueue({ resource }: { readonly resource: HeldResource }) {
  const { waiting, moreWaiting, deadWaiters = [] } = resource;
  if (waiting.length + deadWaiters.length === 0 && !moreWaiting) return null;
  return (
    <section>
      <h2>Waiting, in order</h2>
      <ol class="rail">
        {waiting.map((label, index) => (
          <li key={`${label} ${index}`}>
            <Name text={label} />
          </li>
        ))}
        {deadWaiters.map((label, index) => (
          <li key={`dead ${label} ${index}`} class="dead">
            <Name text={label} /> <span class="badge bad">dead</span>
          </li>
        ))}
      </ol>
      {moreWaiting && <p class="soft">and about {moreWaiting} more</p>}
    </section>
  );
}

function Sentence({
  resource,
  at,
}: {
  readonly resource: HeldResource | null;
  readonly at: number;
}) {
  const holder = resource?.holders[0];
  if (resource === null || holder === undefined) return <p>No process holds it.</p>;
  const { length } = resource.holders;
  const deadCount = resource.holders.filter((each) => isDead(each, at)).length;
  const dead = deadCount > 0 ? ` (${deadCount} dead)` : '';
  if (isMembership(resource)) {
    return <p>{`The set has ${count(length, 'member', 'members')}${dead}.`}</p>;
  }
  return (
    <p>
      {length > 1 ? (
        `It has ${length} holders${dead}`
      ) : (
        <>
          <Name text={holder.label} />{' '}
          {isDead(holder, at)
            ? 'died holding it'
            : ['has held it for ', <Since key="since" at={holder.since} />]}
        </>
      )}
      {waiterCount(resource) === 0 ? ', and no other process is waiting.' : '.'} {UNLISTED_CALLERS}
    </p>
  );
}

/** Without `--immediate`, the command line refuses to end a hold that nothing renews. */
const IMMEDIATE_END = {
  options: ['--immediate'],
  warning: `${BEYOND_NOTICE} First make sure that its work has stopped.`,
};

interface HolderProps {
  readonly resource: { readonly kind: string; readonly name: string; readonly part?: string };
  readonly holder: HolderView;
  /** As of the last read: in an outage, the page can't tell who has renewed since. */
  readonly hasDied: boolean;
  readonly refresh: () => Promise<void>;
}

function Holder({ resource, holder, hasDied, refresh }: HolderProps) {
  const { label, since, endsAt, token, session, value, units, id } = holder;
  const { canWrite } = useOperator();
  const facts = {
    Since: <Moment at={since} />,
    [hasDied ? 'Expired' : 'Expires']: (
      <>
        <Moment at={endsAt} />
        {!hasDied && (
          <small>{holder.needsImmediate ? 'and nothing renews it' : 'unless it is renewed'}</small>
        )}
      </>
    ),
    Token: <code>{token}</code>,
    Side: resource.kind === 'read-write-lock' && (units > 1 ? 'write' : 'read'),
    Units: units > 1 && KINDS_WITH_UNITS.includes(resource.kind) && units,
    // Only a leader's value comes from the program.
    Value: value !== undefined && resource.kind === 'election' && <Value value={value} />,
    Session:
      session === undefined ? (
        <span class="soft">{explainMissingSession(holder, hasDied)}</span>
      ) : (
        <NameLink href={linkTo('session', session)} text={session} />
      ),
    Id: <code>{printable(id)}</code>,
  };
  return (
    <li class={hasDied ? 'dead' : ''}>
      <div class="holder">
        <strong>
          <Name text={label} />
        </strong>
        {hasDied && <span class="badge bad">dead</span>}
        {holder.isEnding && <span class="badge waits">ending</span>}
        {canWrite && (
          <EndHold resource={resource} holder={holder} hasDied={hasDied} refresh={refresh} />
        )}
      </div>
      {holder.isEnding && !hasDied && <RemainingLease endsAt={endsAt} />}
      <Facts facts={facts} isWrapping={false} />
      {!canWrite && (
        <ByCommand
          label="Release"
          command="end"
          operands={[kindOf(resource), resource.name, id]}
          {...(holder.needsImmediate && !hasDied && IMMEDIATE_END)}
        />
      )}
    </li>
  );
}

/** Stands beside its holder, so that the advice can't be taken for advice about the next one. */
function RemainingLease({ endsAt }: Pick<HolderView, 'endsAt'>) {
  const { canWrite } = useOperator();
  const lease = useTime((now) => describeRemainingLease(endsAt, now));
  return (
    <p class="warning" role="status" aria-live="off">
      {END_OUTCOMES.ending} {lease}
      {canWrite && ' To free it now, release it again, and end it immediately.'}
    </p>
  );
}

function EndHold({ resource, holder, hasDied, refresh }: HolderProps) {
  const { id, label } = holder;
  const { rescan, notify } = useOperator();
  const risk = describeEndRisk(resource.kind);
  const end = async (fields: Fields) => {
    const immediate = fields.immediate !== undefined;
    const outcome = await mutate('end', { ...resource, id, immediate });
    const told = describeEnd(label, holder, outcome);
    // While the hold is ending, its entry on the page says the rest.
    notify(outcome === 'ending' ? told : `${told} ${END_OUTCOMES[outcome]}`);
    void rescan();
    await refresh();
  };
  const who = <Name text={label} />;
  const what = (
    <>
      <Name text={resource.name} />
      <Part part={resource.part} />
    </>
  );
  const question =
    hasDied || holder.needsImmediate
      ? ['Take ', what, ' from ', who, '?']
      : ['Tell ', who, ' to release ', what, '?'];
  return (
    <Action label="Release" question={question} isHarmful run={end}>
      {risk !== undefined && <p class="warning">{risk}</p>}
      {hasDied ? (
        <p>Its lease is over. This removes the hold, as the next process to ask would.</p>
      ) : (
        <EndChoice holder={holder} />
      )}
    </Action>
  );
}

/** Says when a living holder loses its hold, and offers to end it at once. */
function EndChoice({ holder: { needsImmediate } }: Pick<HolderProps, 'holder'>) {
  return (
    <>
      {needsImmediate ? (
        <p class="warning">{BEYOND_NOTICE}</p>
      ) : (
        <p>
          The process notices within a third of its lease, and others get it then. {END_OVERLAP}
        </p>
      )}
      <label class="choice">
        <input type="checkbox" name="immediate" />
        {needsImmediate
          ? "End it immediately. I have made sure that the holder's work has stopped."
          : 'End it immediately, before the process has noticed.'}
      </label>
    </>
  );
}

function explainMissingSession({ needsImmediate }: HolderView, hasDied: boolean): string {
  if (needsImmediate) return 'none, because nothing renews it';
  return hasDied ? 'none' : 'starts after a few seconds';
}
