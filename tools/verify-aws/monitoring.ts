/** Checks that the stack's alarms could go off, and that its functions have lost nothing. */
import { setTimeout as delay } from 'node:timers/promises';
import { CloudWatch, type MetricAlarm } from '@aws-sdk/client-cloudwatch';
import { SQS } from '@aws-sdk/client-sqs';
import { broken, type Finding, holds, skipped } from '../admin/verify/finding.ts';
import type { Deployment } from './deployment.ts';

/** A healthy stack may never report these. A metric with the same dimensions stands in for each. */
const STAND_INS: Readonly<Record<string, string>> = {
  ReadThrottleEvents: 'ConsumedReadCapacityUnits',
  WriteThrottleEvents: 'ConsumedWriteCapacityUnits',
  Throttles: 'Invocations',
};
const METRICS_MS_MAX = 600_000;
const POLL_MS = 20_000;
const HOUR_MS = 3_600_000;

/** An alarm's metric, with its smallest value in each minute that has data. */
export interface Series extends Pick<MetricAlarm, 'Namespace' | 'MetricName'> {
  readonly minimums: readonly number[];
}

/** An alarm on a metric with a wrong name or dimension deploys, and then stays quiet forever. */
export async function checkMetrics(deployment: Deployment): Promise<Finding> {
  await deployment.untilEventsFlow();
  const cloudWatch = new CloudWatch(deployment.clientConfig);
  const AlarmNames = deployment.outputs.Alarms.split(' ');
  const { MetricAlarms: alarms = [] } = await cloudWatch.describeAlarms({ AlarmNames });
  if (alarms.length < AlarmNames.length) {
    return broken(`CloudWatch has ${alarms.length} of ${AlarmNames.length} alarms`);
  }
  const endMs = performance.now() + METRICS_MS_MAX;
  while (true) {
    const finding = judgeMetrics(
      await Promise.all(alarms.map((each) => readSeries(cloudWatch, each))),
    );
    if (finding.kind === 'holds' || performance.now() > endMs) return finding;
    await delay(POLL_MS, undefined, { signal: deployment.signal });
  }
}

export function judgeMetrics(all: readonly Series[]): Finding {
  const empty = all.filter(({ minimums }) => minimums.length === 0);
  const names = empty.map(({ Namespace, MetricName }) => `${Namespace} ${MetricName}`).join(', ');
  if (empty.some(({ Namespace }) => Namespace !== 'AWS/SQS')) return broken(`no data for ${names}`);
  const polls = all.find(({ MetricName }) => MetricName === 'PolledEventCount');
  // The alarm for an unread stream relies on this to stay quiet on an idle table.
  const idle = polls?.minimums.includes(0)
    ? 'Empty polls of the stream count as 0'
    : 'No empty poll of the stream was seen';
  const detail = `the metrics of ${all.length - empty.length} of ${all.length} alarms have data. ${idle}`;
  if (empty.length === 0) return holds(detail);
  return skipped(`${detail}. SQS can take 15 minutes to report an idle queue: ${names}`);
}

async function readSeries(cloudWatch: CloudWatch, alarm: MetricAlarm): Promise<Series> {
  const { Namespace, MetricName: watched = '', Dimensions } = alarm;
  const MetricName = STAND_INS[watched] ?? watched;
  const { Datapoints = [] } = await cloudWatch.getMetricStatistics({
    Namespace,
    MetricName,
    Dimensions,
    StartTime: new Date(Date.now() - 2 * HOUR_MS),
    EndTime: new Date(),
    Period: 60,
    Statistics: ['Minimum'],
  });
  return { Namespace, MetricName, minimums: Datapoints.flatMap(({ Minimum }) => Minimum ?? []) };
}

export async function checkFailureQueues({ clientConfig, outputs }: Deployment): Promise<Finding> {
  const sqs = new SQS(clientConfig);
  const queues = outputs.FailureQueues.split(' ');
  const reads = queues.map(async (QueueUrl) => {
    // Only a long poll asks all of SQS's servers.
    const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 3 });
    return Messages.map(
      ({ Body = '' }) => `${QueueUrl.split('/').at(-1)} has ${Body.slice(0, 1_000)}`,
    );
  });
  const messages = (await Promise.all(reads)).flat();
  return messages.length > 0
    ? broken(messages.join('; '))
    : holds(`all ${queues.length} are empty`);
}
