import assert from 'node:assert/strict';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { SQS } from '@aws-sdk/client-sqs';
import { outbox, type SendOptions } from '../../../lib/api/outbox.ts';
import { ROUTES_PARTITION } from '../../../lib/extras/outbox/routes.ts';
import { Holdfast } from '../../../lib/index.ts';
import { transactions } from '../../../lib/transaction/index.ts';
import type { DeployedStack } from './deployed-stack.ts';

const SWEEPS = 'rate(1 minute)';

/** Sends messages as a client, to the outbox that `app/split.ts` has in its second stack. */
export async function sendMessages(stack: DeployedStack, table: string): Promise<void> {
  const { gateway } = stack;
  const clientConfig = gateway.clientConfig(stack.function('client').role);
  const [relay, mailer] = [stack.function('HoldfastRelay'), stack.function('mailer')];
  const place = { table, namespace: 'fleet', clientConfig };
  await using holdfast = new Holdfast({ ...place, requestTimeoutMs: 10_000 });
  const shop = transactions(holdfast, { tables: {} });
  const send = (name: string, message: string, options?: SendOptions) =>
    shop.transact((tx) => outbox(holdfast, name).send(tx, message, options));

  // The first sweep stores the route. No other runs until the stream has brought a message.
  await stack.fireSchedules(SWEEPS);
  await send('mails', 'now');
  await stack.until(() => assert.match(mailer.log, /mailed now/));

  gateway.isOut = (role, target) => role === relay.role && target.endsWith('.SendMessage');
  await send('mails', 'later', { afterMs: 1_000 });
  const sweepUntil = (check: () => void) =>
    stack.until(() => stack.fireSchedules(SWEEPS).then(check));
  await sweepUntil(() => assert.match(relay.log, /stay in the table/));
  gateway.isOut = () => false;
  await sweepUntil(() => assert.match(mailer.log, /mailed later/));

  await send('mials', 'lost');
  const reports = () => relay.log.match(/without a queue.*fleet\/mials/g)?.length;
  await stack.until(() => assert.equal(reports(), 1));
  await stack.until(async () => {
    await stack.fireSchedules('rate(5 minutes)');
    assert.notEqual(reports(), 1);
  });
  assert.deepEqual(gateway.denied, []);
  assert.doesNotMatch(relay.log, /later|lost/, 'a body is in the log');

  // Negative controls: a client may neither redirect an outbox, nor send to its queue.
  const Item = { pk: { S: ROUTES_PARTITION }, sk: { S: 'route#fleet#mails' } };
  await assert.rejects(new DynamoDB(clientConfig).putItem({ TableName: table, Item }));
  const queue = stack.all('SQS::Queue').find(({ id }) => /Outbox\w+Queue/.test(id));
  const QueueUrl = queue?.name.replace(gateway.moto, gateway.endpoint);
  await assert.rejects(new SQS(clientConfig).sendMessage({ QueueUrl, MessageBody: '"forged"' }));
  assert.match(gateway.denied.splice(0).join(), /dynamodb:PutItem.*sqs:SendMessage/);
}
