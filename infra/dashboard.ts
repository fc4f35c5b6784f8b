import {
  type Alarm,
  AlarmStatusWidget,
  Dashboard as CloudWatchDashboard,
  GraphWidget,
  type IMetric,
  type IWidget,
  Stats,
} from 'aws-cdk-lib/aws-cloudwatch';
import type { ITableV2 } from 'aws-cdk-lib/aws-dynamodb';
import type { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda';
import { Construct } from 'constructs';
import type { FanOut } from './fan-out.ts';
import type { GarbageSweep } from './garbage-sweep.ts';
import {
  HOURLY,
  MAXIMUM,
  MINUTE,
  mappingCount,
  oldestDue,
  ownMetric,
  relayCount,
  SUM,
  tableCount,
} from './metrics.ts';
import type { OutboxQueue } from './outbox.ts';
import type { Parts } from './parts.ts';
import type { RolloutGuard } from './rollout-guard.ts';
import type { Sentinel } from './sentinel.ts';

export interface DashboardProps {
  readonly parts: Parts;
  readonly alarms: readonly Alarm[];
}

/** Columns of a CloudWatch dashboard. */
const WIDTH = 24;

/** Dashboard with a row for the alarms, one for the table, and one for each function. */
export class Dashboard extends Construct {
  readonly #dashboard: CloudWatchDashboard;
  #backlogs: GraphWidget | undefined;

  constructor(scope: Construct, id: string, props: DashboardProps) {
    super(scope, id);
    const { parts, alarms } = props;
    const { table, fanOut, sentinel, rolloutGuards, garbageSweep } = parts;
    const rows: IWidget[][] = [
      ...(alarms.length > 0 ? [[alarmStates(alarms)]] : []),
      ofTable(table),
      ...(fanOut === undefined ? [] : [ofFanOut(table, fanOut)]),
      ...(sentinel === undefined ? [] : [ofSentinel(sentinel)]),
      ...rolloutGuards.map(ofRolloutGuard),
      ...(garbageSweep === undefined ? [] : [ofGarbageSweep(table, garbageSweep)]),
    ];
    this.#dashboard = new CloudWatchDashboard(this, 'Dashboard', { widgets: rows });
  }

  /** Shows nothing of the outbox's queue, which may be in a stack that depends on this one. */
  addOutbox(outbox: OutboxQueue): void {
    if (this.#backlogs === undefined) {
      const { relay } = outbox;
      const row = graphs({
        'Relay: invocations': invocations(relay.handler),
        'Relay: late or without a queue': [
          relayCount(relay, 'Missed'),
          relayCount(relay, 'WithoutQueue'),
        ],
        'Outboxes: oldest due message, ms': [],
      });
      this.#dashboard.addWidgets(...row);
      this.#backlogs = row.at(-1);
    }
    this.#backlogs?.addLeftMetric(oldestDue(outbox).with({ label: outbox.label }));
  }
}

function alarmStates(alarms: readonly Alarm[]): IWidget {
  return new AlarmStatusWidget({ title: 'Alarms', alarms: [...alarms], width: WIDTH });
}

function ofTable(table: ITableV2): IWidget[] {
  const count = (name: string) => tableCount(table, name);
  const latency = (statistic: string) =>
    table.metricSuccessfulRequestLatency({
      dimensionsMap: { TableName: table.tableName, Operation: 'UpdateItem' },
      statistic,
      period: MINUTE,
      label: `update, ${statistic}`,
    });
  return graphs({
    'Capacity units a minute': [
      count('ConsumedReadCapacityUnits'),
      count('ConsumedWriteCapacityUnits'),
    ],
    'Throttled requests': [count('ReadThrottleEvents'), count('WriteThrottleEvents')],
    // Normal when processes compete. If it grows, many of them want the same lock.
    'Refused conditions and conflicts': [
      count('ConditionalCheckFailedRequests'),
      count('TransactionConflict'),
    ],
    'Latency, ms': [latency('p50'), latency(Stats.percentile(99))],
  });
}

function ofFanOut(table: ITableV2, { handler, mapping, failures }: FanOut): IWidget[] {
  return graphs({
    'Fan-out: invocations': invocations(handler),
    'Fan-out: lag, ms': [
      ownMetric(table, 'fanout', 'Lag', MAXIMUM),
      handler.metric('IteratorAge', MAXIMUM),
      handler.metricDuration(MAXIMUM),
    ],
    'Fan-out: changes': ['PolledEventCount', 'FilteredOutEventCount', 'InvokedEventCount'].map(
      (name) => mappingCount(mapping, name),
    ),
    'Fan-out: not announced': [
      ownMetric(table, 'fanout', 'Failed', SUM),
      ownMetric(table, 'fanout', 'GivenUp', SUM),
      failures.metricApproximateNumberOfMessagesVisible(MAXIMUM),
    ],
  });
}

function ofSentinel({ handler, queue, deadLetters }: Sentinel): IWidget[] {
  return graphs({
    'Sentinel: invocations': invocations(handler),
    'Sentinel: lag, s': [queue.metricApproximateAgeOfOldestMessage(MAXIMUM)],
    'Sentinel: dead letters': [deadLetters.metricApproximateNumberOfMessagesVisible(MAXIMUM)],
  });
}

function ofRolloutGuard({ handler, failures }: RolloutGuard): IWidget[] {
  return graphs({
    'Rollout guard: invocations': invocations(handler),
    'Rollout guard: failures': [failures.metricApproximateNumberOfMessagesVisible(MAXIMUM)],
  });
}

function ofGarbageSweep(table: ITableV2, { handler }: GarbageSweep): IWidget[] {
  const metric = (name: string, statistic: string) =>
    ownMetric(table, 'garbage', name, { statistic, ...HOURLY });
  return graphs({
    'Garbage: invocations': invocations(handler),
    'Garbage: rows an hour': ['Deleted', 'Spared', 'Failed'].map((name) => metric(name, Stats.SUM)),
    'Garbage: age of the pass, s': [metric('PassAge', Stats.MAXIMUM)],
  });
}

function invocations(handler: LambdaFunction): IMetric[] {
  return [handler.metricInvocations(SUM), handler.metricErrors(SUM), handler.metricThrottles(SUM)];
}

/** Creates a row of graphs, with their titles as keys. */
function graphs(metricsByTitle: Readonly<Record<string, IMetric[]>>): GraphWidget[] {
  const entries = Object.entries(metricsByTitle);
  const width = WIDTH / entries.length;
  return entries.map(([title, left]) => new GraphWidget({ title, left, width }));
}
