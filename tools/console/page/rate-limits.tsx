import { describeBucket, RESET_EFFECT, SEVERAL_BUCKETS } from '../../admin/format/rate-limits.ts';
import type { BucketView } from '../../admin/rate-limits.ts';
import type { RowCount } from '../../admin/scan/overview.ts';
import { Action, type Attempt, describeNoChange, type Fields } from './action.tsx';
import { mutate } from './client.ts';
import { useLive } from './live.ts';
import { Lookup, RowCounts } from './lookup.tsx';
import { useOperator } from './operator.ts';
import { ByCommand, Facts, Failure, Headline, Moment, Name } from './parts.tsx';
import { EmptyList, Whereabouts } from './whereabouts.tsx';

/** Short, because each poll takes only a query and a read. */
const POLL_MS = 2_000;

interface RateLimitsProps {
  /** Unknown without a scan. */
  readonly limits: readonly RowCount[] | undefined;
  readonly name: string;
  /** Empty for the bucket of calls without a key, and `undefined` until the user has chosen. */
  readonly bucketKey: string | undefined;
}

/** The rate limits in use, or one key of one of them. */
export function RateLimitsView({ limits, name, bucketKey: key }: RateLimitsProps) {
  const fields = [
    { label: 'Rate limit', value: name, suggestions: limits },
    { label: 'Key', value: key, placeholder: 'Calls without a key' },
  ];
  const lookup = <Lookup view="rate-limits" fields={fields} />;
  if (key !== undefined) {
    return (
      <>
        <KeyDetails target={{ name, key }} />
        {lookup}
      </>
    );
  }
  return (
    <>
      <Headline title="Rate limits">
        <p>Find out what a key has left. Keys are not listed, because they may be secret.</p>
      </Headline>
      {lookup}
      {limits?.length === 0 ? (
        <EmptyList code="await rateLimit(holdfast, 'logins', { limit: 5, perMs: 60_000 }).tryTake('user/7');">
          No rate limit was used recently. To allow each user five logins a minute:
        </EmptyList>
      ) : (
        limits && <RowCounts view="rate-limits" title="Recently used" counts={limits} />
      )}
    </>
  );
}

interface Target {
  readonly name: string;
  readonly key: string;
}

function KeyDetails({ target }: { readonly target: Target }) {
  const { data: buckets, failure, refresh } = useLive('buckets', target, () => POLL_MS);
  return (
    <>
      <header class="headline">
        <p class="kind">
          rate limit <Name text={target.name} />
        </p>
        <h1>{target.key === '' ? 'Calls without a key' : <Name text={target.key} />}</h1>
        {buckets !== undefined && buckets.length > 1 && <p>{SEVERAL_BUCKETS}</p>}
      </header>
      <Failure failure={failure} />
      {buckets?.length === 0 && (
        <section>
          <p>No recent use is recorded, so its bucket is full.</p>
          <Whereabouts />
        </section>
      )}
      {buckets !== undefined && buckets.length > 0 && (
        <section class="panel">
          {buckets.map((bucket, index) => (
            <Bucket key={index} bucket={bucket} />
          ))}
          <div class="actions">
            <Reset target={target} refresh={refresh} />
          </div>
        </section>
      )}
    </>
  );
}

function Bucket({ bucket }: { readonly bucket: BucketView }) {
  return (
    <div>
      <progress value={bucket.fraction} aria-label="Part of the burst that is left" />
      <Facts facts={describeBucket(bucket, (at) => <Moment at={at} />)} />
    </div>
  );
}

interface ResetProps {
  readonly target: Target;
  readonly refresh: () => Promise<void>;
}

function Reset({ target: { name, key }, refresh }: ResetProps) {
  const { canWrite, notify } = useOperator();
  if (!canWrite) {
    const operands = ['rate-limit', name, ...(key === '' ? [] : [key])];
    return <ByCommand label="Reset" command="reset" operands={operands} />;
  }
  const reset = async (_: Fields, attempt: Attempt) => {
    const isReset = await mutate('reset', { name, key });
    notify(isReset ? `Reset. ${RESET_EFFECT}` : describeNoChange('its bucket is full', attempt));
    await refresh();
  };
  const question = (
    <>
      Reset <Name text={name} /> for {key === '' ? 'calls without a key' : <Name text={key} />}?
    </>
  );
  return (
    <Action label="Reset" question={question} run={reset}>
      <p>{RESET_EFFECT}</p>
    </Action>
  );
}
