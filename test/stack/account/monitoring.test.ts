import { expect, test } from 'vitest';
import { judgeMetrics } from '../../../tools/verify-aws/monitoring.ts';

test.each([
  [[3, 0], [0], 'holds', 'Empty polls of the stream count as 0'],
  [[3], [0], 'skipped', 'No empty poll'],
  [[0], [], 'skipped', 'SQS can take 15 minutes'],
  [[], [], 'broken', 'no data for AWS/Lambda PolledEventCount'],
])('metrics with polls of %j and queue lengths of %j: %s', (polls, lengths, kind, detail) => {
  const finding = judgeMetrics([
    { Namespace: 'AWS/Lambda', MetricName: 'PolledEventCount', minimums: polls },
    { Namespace: 'AWS/SQS', MetricName: 'ApproximateNumberOfMessagesVisible', minimums: lengths },
  ]);
  expect(finding).toEqual({ kind, detail: expect.stringContaining(detail) });
});
