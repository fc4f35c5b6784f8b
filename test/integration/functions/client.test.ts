import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { EventBridgeClient, PutEventsCommand } from '@aws-sdk/client-eventbridge';
import { expect, test } from 'vitest';
import { openQueue } from '../../../functions/sentinel/queue.ts';
import { CLIENT_SETTINGS } from '../../../functions/settings.ts';
import { startSqs } from './sqs-stub.ts';

Object.assign(process.env, {
  ...{ AWS_REGION: 'us-east-1', AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' },
});

test('messages are grouped by namespace, so that a busy one does not delay others', async () => {
  await using sqs = await startSqs(
    { visibilityMs: 1_000, receivesMax: 1, consume: async () => {} },
    1,
  );
  const send = await openQueue(sqs.queueUrl);
  await send({ kind: 'start', namespace: 'photos', group: 'resizers' }, 0);
  expect(sqs.groups).toEqual(['photos']);
});

test('a request without a response times out before the function does', async () => {
  await using server = createServer(() => {});
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const client = new EventBridgeClient({
    endpoint: `http://127.0.0.1:${port}`,
    region: 'us-east-1',
    credentials: { accessKeyId: 'a', secretAccessKey: 'b' },
    maxAttempts: 1,
    requestHandler: { ...CLIENT_SETTINGS.requestHandler, requestTimeout: 100 },
  });
  await expect(client.send(new PutEventsCommand({ Entries: [] }))).rejects.toThrow(
    'requestTimeout',
  );
  client.destroy();
  server.closeAllConnections();
});
