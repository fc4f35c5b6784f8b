/** The crash tests of "Sell a seat" and the ticket shop, on the packed package. */
import { cpSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Consumer, installPackage } from '../../release/package/consumer.ts';
import { bundleSeller } from '../../release/package/sell-a-seat-cases.ts';
import { runProcess } from '../../support/system/processes.ts';
import { applyEdit, type Edit } from '../load.ts';
import { TIMEOUT_MS } from './program.ts';

interface Outcome {
  readonly hasPassed: boolean;
  readonly output: string;
}

const SEAT_TEST = `
  import assert from 'node:assert/strict';
  import { test } from 'node:test';
  import { DynamoDB } from '@aws-sdk/client-dynamodb';
  import { startLocalStack } from 'holdfast/local';

  test('a seat is sold once, whatever fails', { timeout: 600_000 }, async (t) => {
    const stack = await startLocalStack({ tables: { data: ['id'] } });
    t.after(() => stack.stop());
    const dynamo = new DynamoDB(stack.clientConfig);

    await stack.crashTest('dist/sell.cjs', {
      env: { DATA_TABLE: 'data' },
      events: ['ada', 'bob'].map((userId) => ({
        headers: { 'idempotency-key': 'k1' },
        requestContext: { authorizer: { iam: { userId } } },
        body: JSON.stringify({ seat: 'A7' }),
      })),
      async check(responses) {
        assert.deepEqual(responses.map(({ statusCode }) => statusCode).sort(), [201, 409]);
        const { orderId } = JSON.parse(responses.find(({ statusCode }) => statusCode === 201).body);
        const { Items } = await dynamo.scan({ TableName: 'data' });
        assert.deepEqual(Items.map(({ id }) => id.S).sort(), [\`order/\${orderId}\`, 'seat/A7']);
      },
    });
  });`;

let consumer: Consumer;

beforeAll(async () => {
  consumer = await installPackage();
  const esbuild = 'node_modules/esbuild';
  symlinkSync(resolve(esbuild), join(consumer.folder, esbuild), 'junction');
}, TIMEOUT_MS);

afterAll(() => consumer?.remove());

async function runShell(cwd: string, script: string): Promise<Outcome> {
  const PATH = `${resolve('node_modules/.bin')}${delimiter}${process.env.PATH}`;
  const env = { PATH, AWS_EC2_METADATA_DISABLED: 'true', NO_COLOR: '1' };
  const { code, stdout, stderr } = await runProcess('sh', ['-ec', script], { cwd, env });
  return { hasPassed: code === 0, output: stdout + stderr };
}

describe('the crash test of "Sell a seat"', { timeout: TIMEOUT_MS }, () => {
  async function crashSeller(edit?: (source: string) => string): Promise<Outcome> {
    const folder = mkdtempSync(join(consumer.folder, 'seats-'));
    await bundleSeller(folder, edit);
    writeFileSync(join(folder, 'crash.test.mjs'), SEAT_TEST);
    return runShell(folder, 'node --test crash.test.mjs');
  }

  test('passes with the printed function', async () => {
    const { hasPassed, output } = await crashSeller();
    expect(hasPassed, output).toBe(true);
    expect(output).toMatch(/pass 1\n/);
    expect(output).not.toContain('HOLDFAST_');
  });

  test('shows a refused buyer without the idempotency key', async () => {
    const { hasPassed, output } = await crashSeller((source) =>
      source.replace(/^ +(key|fingerprint): .*/gm, ''),
    );
    expect(hasPassed).toBe(false);
    expect(output).toContain('goes wrong if');
    expect(output).toMatch(/\+ +409/);
  });
});

describe("the ticket shop's crash test", { timeout: TIMEOUT_MS }, () => {
  function testCopy(edits: readonly (Edit & { file: string })[]): Promise<Outcome> {
    const folder = mkdtempSync(join(consumer.folder, 'shop-'));
    cpSync(join(consumer.packageFolder, 'examples/serverless'), folder, { recursive: true });
    for (const edit of edits) {
      const file = join(folder, edit.file);
      writeFileSync(file, applyEdit(readFileSync(file, 'utf8'), edit));
    }
    return runShell(folder, 'vitest run test/crash.test.ts');
  }

  test('passes in a copy of the shop', async () => {
    const { hasPassed, output } = await testCopy([]);
    expect(hasPassed, output).toBe(true);
    expect(output).toMatch(/Tests +1 passed/);
    expect(output).not.toContain('HOLDFAST_');
  });

  test("fails if a replay doesn't queue its order", async () => {
    const { hasPassed, output } = await testCopy([
      {
        file: 'src/orders.ts',
        find: 'await enqueue(',
        replace: "if (!response.headers?.['idempotent-replayed']) await enqueue(",
      },
      { file: 'test/crash.test.ts', find: 'events: ', replace: "faults: ['kill-after'], events: " },
    ]);
    expect(hasPassed).toBe(false);
    expect(output).toContain('goes wrong if it is killed just after');
    expect(output).toContain('AssertionError: the order is queued');
  });
});
