import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { build } from 'esbuild';
import { config } from 'holdfast/config';
import { startLocalStack } from 'holdfast/local';
import { expect, onTestFinished, test } from 'vitest';

test('the last seats are sold once and queued, whatever fails', { timeout: 600_000 }, async () => {
  const file = await bundle('src/orders.ts');
  const queue = await startQueue();
  const stack = await startLocalStack({ tables: { data: ['id'] } });
  onTestFinished(() => stack.stop());
  const documents = DynamoDBDocument.from(new DynamoDBClient(stack.clientConfig));

  await stack.crashTest<{ statusCode: number; body: string }>(file, {
    env: { DATA_TABLE: 'data', QUEUE_URL: `${queue.url}/placed`, AWS_ENDPOINT_URL_SQS: queue.url },
    events: ['ada', 'bob'].map((userId) => ({
      headers: { 'idempotency-key': 'a' },
      requestContext: { http: { method: 'POST' }, authorizer: { iam: { userId } } },
      body: JSON.stringify({ seats: 2 }),
    })),
    async setup() {
      queue.messages.length = 0;
      await config(stack.holdfast, 'settings').publish({ ordersPerHour: 20, seats: 3 });
    },
    async check(responses) {
      expect(responses.map(({ statusCode }) => statusCode).sort()).toEqual([201, 409]);
      const order = JSON.parse(responses.find(({ statusCode }) => statusCode === 201)?.body ?? '');
      const { Items = [] } = await documents.scan({ TableName: 'data' });
      expect(Items.sort((a, b) => a.id.localeCompare(b.id))).toMatchObject([
        { id: 'order/1', ...order },
        { id: 'sales', sold: 2 },
      ]);
      // The order may be queued several times, because the worker bills it once.
      expect(queue.messages, 'the order is queued').not.toEqual([]);
      for (const message of queue.messages) expect(message).toEqual(order);
    },
  });
});

/** Returns the path of a function's bundle, which includes the AWS SDK. */
async function bundle(entry: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'shop-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const outfile = join(folder, 'handler.cjs');
  await build({ entryPoints: [entry], outfile, bundle: true, platform: 'node' });
  return outfile;
}

/** Stands in for SQS. The function runs in other threads, which the test's mocks don't reach. */
async function startQueue(): Promise<{ url: string; messages: unknown[] }> {
  const messages: unknown[] = [];
  const server = createServer(async (request, response) => {
    const { MessageBody } = (await json(request)) as { MessageBody: string };
    messages.push(JSON.parse(MessageBody));
    // The SDK refuses a response without this checksum.
    const MD5OfMessageBody = createHash('md5').update(MessageBody).digest('hex');
    response.end(JSON.stringify({ MD5OfMessageBody }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, messages };
}
