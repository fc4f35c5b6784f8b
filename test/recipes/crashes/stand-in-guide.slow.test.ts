/** The stand-in of the guide to testing, with the real client of EventBridge. */
import assert from 'node:assert/strict';
import * as events from 'node:events';
import * as http from 'node:http';
import { createRequire } from 'node:module';
import * as consumers from 'node:stream/consumers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { startLocalStack } from '../../../lib/local/index.ts';
import { pasteBlock, readBlock } from '../blocks.ts';
import { applyEdit, type Edit } from '../load.ts';
import { TIMEOUT_MS } from './program.ts';
import { bundle } from './source.ts';

const path = 'docs/extras/advanced-testing.md';
const HANDLER = `
  import { DynamoDB } from '@aws-sdk/client-dynamodb';
  import { EventBridge } from '@aws-sdk/client-eventbridge';

  const [dynamo, bus] = [new DynamoDB(), new EventBridge()];

  export async function handler({ order }) {
    const { Attributes } = await dynamo.putItem({
      TableName: 'orders', Item: { id: { S: order } }, ReturnValues: 'ALL_OLD',
    });
    const Entries = [{ Source: 'shop', DetailType: 'ordered', Detail: JSON.stringify({ order }) }];
    await bus.putEvents({ Entries });
  }`;

/** Runs both blocks of the section, one after the other. */
async function followGuide(bug?: Edit, change?: Edit): Promise<void> {
  const file = await bundle(applyEdit(HANDLER, bug));
  const stack = await startLocalStack({ tables: { orders: ['id'] } });
  onTestFinished(() => stack.stop());
  // The second block sets these variables, which must not outlast the test.
  for (const name of [...Object.keys(stack.env), 'AWS_ENDPOINT_URL_EVENTBRIDGE']) {
    vi.stubEnv(name, undefined);
  }
  onTestFinished(() => void vi.unstubAllEnvs());
  const createServer = (listener: http.RequestListener) => {
    const server = http.createServer(listener);
    onTestFinished(() => void server.close());
    return server;
  };
  const text = ['createServer(', 'isDown = true']
    .map((has) => readBlock({ path, has }))
    .join('\n')
    .replace("'dist/order.cjs'", 'file')
    .replace("import('./dist/order.cjs')", 'load(file)');
  await pasteBlock(applyEdit(text, change))(
    { stack, file, load: createRequire(file) },
    {
      'node:assert/strict': assert,
      'node:events': events,
      'node:http': { createServer },
      'node:stream/consumers': consumers,
    },
  );
}

describe("the guide's stand-in", { timeout: TIMEOUT_MS }, () => {
  test('passes a correct handler', () => expect(followGuide()).resolves.toBeUndefined());

  test('finds a replay that skips its event', async () => {
    const bug = { find: 'await bus.', replace: 'if (!Attributes) await bus.' };
    await expect(followGuide(bug)).rejects.toThrow('goes wrong if it is killed just after');
  });

  test('finds a swallowed failure', async () => {
    const bug = { find: '({ Entries })', replace: '({ Entries }).catch(() => {})' };
    await expect(followGuide(bug)).rejects.toThrow('Missing expected rejection');
  });

  test('has its failures named in a report', async () => {
    const test = followGuide(undefined, { find: 'isDown = false', replace: 'isDown = true' });
    await expect(test).rejects.toThrow('A  events PutEvents: fails with 500 (3 times)');
  });
});
