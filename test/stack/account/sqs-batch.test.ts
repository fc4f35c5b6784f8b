/** The check of an SQS batch in virtual time. Each test plays Lambda's part, well or badly. */
import { afterEach, expect, test, vi } from 'vitest';
import { sleep } from '../../../lib/core/util/clock.ts';
import { type LocalSqsRecord, sqsEvent, VirtualTable } from '../../../lib/testing/index.ts';
import { consumeSteps } from '../../../tools/verify-aws/app/steps.ts';
import { captureErrorLog } from '../../support/stage/error-log.ts';
import { deploymentOf, findingOf } from './deployments.ts';

const QUEUE = 'arn:aws:sqs:eu-west-1:123456789012:steps.fifo';

interface Defects {
  readonly listedArn?: string;
  readonly ignoresList?: boolean;
  readonly queueArn?: string;
}

afterEach(() => void vi.unstubAllEnvs());

async function run({ queueArn = QUEUE, listedArn = queueArn, ignoresList }: Defects) {
  captureErrorLog();
  vi.stubEnv('HOLDFAST_REPORTING_QUEUES', listedArn);
  const table = new VirtualTable({ tables: { received: ['id'] } });
  const handler = consumeSteps(table.process('consumer').holdfast, 'received');
  const deliver = async (Records: LocalSqsRecord[]): Promise<void> => {
    const response = await handler({ Records }).catch(() => undefined);
    const failed = response?.batchItemFailures.map((each) => each.itemIdentifier);
    const left = Records.filter(({ messageId }) => failed?.includes(messageId) ?? true);
    if (ignoresList || left.length === 0) return;
    void sleep(table.clock, 60_000).then(() => deliver(left));
  };
  const deployment = deploymentOf({
    clock: table.clock,
    outputs: { Received: 'received' } as never,
  });
  deployment.open = () => table.process('check').holdfast;
  deployment.sendSteps = (steps) =>
    deliver(sqsEvent(steps, { queue: queueArn, group: 'steps' }).Records);
  const { kind, detail } = await table.clock.run(findingOf('SQS batch', deployment));
  return `${kind}: ${detail}`;
}

test.each<[string, Defects, RegExp]>([
  ['all is well', {}, /^holds/],
  ['the variable has another ARN', { listedArn: `${QUEUE}-2` }, /^broken: .* in vain/],
  ['Lambda ignores the list of failures', { ignoresList: true }, /^broken: .* in vain/],
  ["the event doesn't show a FIFO queue", { queueArn: 'arn:steps' }, /^broken: .* as 1, 3$/],
])('SQS batch, if %s', async (_, defects, expected) => {
  expect(await run(defects)).toMatch(expected);
});
