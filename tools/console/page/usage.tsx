import { dollars } from '../../admin/format/text.ts';
import { sinceFirstUse } from '../../admin/usage-period.ts';
import type { Queries } from '../api.ts';
import type { Snapshot } from '../scanner.ts';
import { useLive } from './live.ts';
import { Failure, Headline } from './parts.tsx';

type Minute = Awaited<ReturnType<Queries['usage']>>[number];

const MINUTES = 60;
const POLL_MS = 60_000;
const MONTH_MINUTES = 30 * 24 * 60;
const WIDTH = 600;
const HEIGHT = 120;

/** Capacity that the table used in each minute, and its cost. */
export function UsageView({ snapshot }: { readonly snapshot: Snapshot | undefined }) {
  const { data, failure } = useLive('usage', { minutes: MINUTES }, () => POLL_MS);
  // Not "$0 per month": the figures may be late, or in another account.
  const usage = data?.some((minute) => minute.dollars > 0) ? data : [];
  const perMonth = meanOf(usage, (minute) => minute.dollars) * MONTH_MINUTES;
  return (
    <>
      <Headline title="Costs">
        {usage.length > 0 && (
          <p>
            At the rate of {describePeriod(usage)}: {dollars(perMonth)} per month (on-demand,
            us-east-1 prices).
          </p>
        )}
        {data !== undefined && usage.length === 0 && (
          <p>
            CloudWatch has no figures of this table for the last hour. They arrive a few minutes
            after its use, and only in the table’s own account.
          </p>
        )}
        {snapshot !== undefined && (
          <p>Each refresh of this page reads the whole table and costs {dollars(snapshot.cost)}.</p>
        )}
      </Headline>
      <Failure failure={failure} />
      {usage.length > 0 && (
        <div class="sides">
          <Plot title="Write units per minute" usage={usage} measure={(each) => each.writeUnits} />
          <Plot title="Read units per minute" usage={usage} measure={(each) => each.readUnits} />
          <Plot title="Cents per hour" usage={usage} measure={(each) => 6_000 * each.dollars} />
        </div>
      )}
    </>
  );
}

interface PlotProps {
  readonly title: string;
  readonly usage: readonly Minute[];
  readonly measure: (minute: Minute) => number;
}

/** A bar for each minute. The last ones can still grow, because the data arrives late. */
function Plot({ title, usage, measure }: PlotProps) {
  const values = usage.map(measure);
  const most = Math.max(...values);
  const top = most === 0 ? 1 : roundUp(most);
  const mean = meanOf(usage, measure);
  const width = WIDTH / usage.length;
  const summary = `${short(mean)} on average in ${describePeriod(usage)}, ${short(most)} at most`;
  return (
    <figure>
      <figcaption>
        <strong>{title}</strong> <span class="soft">{summary}</span>
      </figcaption>
      <svg viewBox={`0 0 ${WIDTH} ${HEIGHT}`} role="img" aria-label={`${title}: ${summary}`}>
        {usage.map((minute, index) => {
          const value = values[index] ?? 0;
          const height = (value / top) * HEIGHT;
          return (
            <rect
              key={minute.at}
              x={index * width}
              y={HEIGHT - height}
              width={width - 2}
              height={height}
            >
              <title>{`${timeOf(minute)}: ${short(value)}`}</title>
            </rect>
          );
        })}
      </svg>
      <p class="axis soft">
        <span>{timeOf(usage[0])}</span>
        <span>now</span>
      </p>
    </figure>
  );
}

/** Every average of the page comes from here, so that all cover the same period. */
function meanOf(usage: readonly Minute[], measure: PlotProps['measure']): number {
  const period = sinceFirstUse(usage);
  return period.reduce((sum, minute) => sum + measure(minute), 0) / period.length;
}

function describePeriod(usage: readonly Minute[]): string {
  const { length } = sinceFirstUse(usage);
  if (length === MINUTES) return 'the last hour';
  return length === 1 ? 'the last minute' : `the last ${length} minutes`;
}

function timeOf(minute: Minute | undefined): string {
  return new Date(minute?.at ?? 0).toLocaleTimeString(undefined, { timeStyle: 'short' });
}

/** Rounds to three significant digits. */
function short(value: number): string {
  return Number(value.toPrecision(3)).toLocaleString();
}

/** Rounds up to a number that starts with 1, 2 or 5, so the scale rarely changes. */
function roundUp(value: number): number {
  const size = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 5].find((step) => step * size >= value) ?? 10) * size;
}
