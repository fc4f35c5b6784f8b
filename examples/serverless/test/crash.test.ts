import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { build } from 'esbuild';
import { config } from 'holdfast/config';
import { startLocalStack } from 'holdfast/local';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import type { Step } from '../src/messages.ts';

const stack = await startLocalStack({ tables: { data: ['id'] } });
afterAll(() => stack.stop());
const steps = await stack.addOutbox<Step>('steps');
const documents = DynamoDBDocument.from(new DynamoDBClient(stack.clientConfig));
const TableName = 'data';
const env = { DATA_TABLE: TableName };

test('the last seats are reserved once, whatever fails', { timeout: 600_000 }, async () => {
  await stack.crashTest<{ statusCode: number; body: string }>(await bundle('src/orders.ts'), {
    env,
    events: ['ada', 'bob'].map((userId) => requestOf(userId, 'POST', '/', { seats: 2 })),
    setup: () => config(stack.holdfast, 'settings').publish({ ordersPerHour: 20, seats: 3 }),
    async check(responses) {
      expect(responses.map(({ statusCode }) => statusCode).sort()).toEqual([201, 409]);
      const order = JSON.parse(responses.find(({ statusCode }) => statusCode === 201)?.body ?? '');
      expect(await scan()).toMatchObject([
        { id: 'order/1', ...order },
        { id: 'sales', sold: 2 },
      ]);
      await steps.sendDue();
      expect(steps.sent, 'one timer').toMatchObject([{ message: { step: 'expire', number: 1 } }]);
    },
  });
});

test('an order is paid once, whichever function is killed', { timeout: 600_000 }, async () => {
  const Item = { id: 'order/1', number: 1, customer: 'ada', seats: 2, state: 'reserved' };
  await stack.crashTest(await bundle('src/orders.ts'), {
    env,
    events: [requestOf('ada', 'PUT', '/1', { card: 'good' })],
    consumers: { steps: { file: await bundle('src/worker.ts') } },
    faults: ['kill-after'],
    setup: () => documents.put({ TableName, Item }),
    async check() {
      expect(await scan()).toMatchObject([{ state: 'paid' }]);
      const sent = steps.sent.map(({ message }) => message.step);
      expect(sent, 'one charge and one receipt').toEqual(['charge', 'email']);
    },
  });
});

function requestOf(userId: string, method: string, rawPath: string, payload: object) {
  const requestContext = { http: { method }, authorizer: { iam: { userId } } };
  const headers = { 'idempotency-key': 'a' };
  return { rawPath, headers, requestContext, body: JSON.stringify(payload) };
}

async function scan() {
  const { Items = [] } = await documents.scan({ TableName });
  return Items.sort((a, b) => a.id.localeCompare(b.id));
}

/** Returns the path of a function's bundle, which includes the AWS SDK. */
async function bundle(entry: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'shop-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const outfile = join(folder, `${basename(entry, '.ts')}.cjs`);
  await build({ entryPoints: [entry], outfile, bundle: true, platform: 'node' });
  return outfile;
}
