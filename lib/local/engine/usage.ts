import type { Clock } from '../../core/util/clock.ts';
import type { Message } from './dynalite.ts';

const MINUTE_MS = 60_000;
const MINUTES_MAX = 24 * 60;

/** Capacity of a table, or of several. */
type Consumed = readonly { readonly TableName: string; readonly CapacityUnits: number }[];

interface Query {
  readonly Id: string;
  readonly MetricStat: {
    readonly Metric: {
      readonly MetricName: string;
      readonly Dimensions: readonly { readonly Value: string }[];
    };
  };
}

/**
 * Counts the capacity that each table consumes, and reports it in place of CloudWatch: by the
 * minute, for the last day. Writes that failed their condition are not counted.
 */
export class LocalUsage {
  readonly #clock: Clock;
  /** Units per minute, for each metric of each table. */
  readonly #units = new Map<string, Map<number, number>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param consumed `ConsumedCapacity` of a response */
  count(operation: string, consumed: unknown): void {
    if (consumed === undefined) return;
    const isRead = /^(Get|BatchGet|TransactGet|Query|Scan)/.test(operation);
    const metric = isRead ? 'ConsumedReadCapacityUnits' : 'ConsumedWriteCapacityUnits';
    const minute = Math.floor(this.#clock.wallMs() / MINUTE_MS);
    for (const { TableName, CapacityUnits } of [consumed].flat() as unknown as Consumed) {
      const key = keyOf(metric, TableName);
      const units = this.#units.getOrInsert(key, new Map());
      units.set(minute, (units.get(minute) ?? 0) + CapacityUnits);
      const [oldest = minute] = units.keys();
      if (oldest <= minute - MINUTES_MAX) units.delete(oldest);
    }
  }

  /** Serves a `GetMetricData` request for sums per minute. */
  metrics({ StartTime, EndTime, MetricDataQueries }: Message): Message {
    const [startMs, endMs] = [1_000 * Number(StartTime), 1_000 * Number(EndTime)];
    const MetricDataResults = (MetricDataQueries as readonly Query[]).map(({ Id, MetricStat }) => {
      const { MetricName, Dimensions } = MetricStat.Metric;
      const units = this.#units.get(keyOf(MetricName, Dimensions[0]?.Value));
      const wanted = [...(units ?? [])].filter(
        ([minute]) => minute * MINUTE_MS >= startMs && minute * MINUTE_MS < endMs,
      );
      return {
        Id,
        StatusCode: 'Complete',
        Timestamps: wanted.map(([minute]) => minute * 60),
        Values: wanted.map(([, sum]) => sum),
      };
    });
    return { MetricDataResults };
  }
}

function keyOf(metric: string, table: string | undefined): string {
  return `${metric} ${table}`;
}
