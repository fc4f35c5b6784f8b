/** The crash tests that users copy with "Sell a seat" and the ticket shop, on the packed package. */
import { cpSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Consumer, installPackage } from '../../release/package/consumer.ts';
import { codeBlocks } from '../../release/package/markdown.ts';
import { runProcess } from '../../support/system/processes.ts';
import { readBlock } from '../blocks.ts';
import { applyEdit, type Edit } from '../load.ts';
import { TIMEOUT_MS } from './program.ts';

interface Outcome {
  readonly hasPassed: boolean;
  readonly output: string;
}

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
  const path = 'docs/sell-a-seat.md';
  const source = readBlock({ path, has: 'export const handler' });

  function followPage(handler: string): Promise<Outcome> {
    const folder = mkdtempSync(join(consumer.folder, 'seats-'));
    writeFileSync(join(folder, 'sell.ts'), handler);
    writeFileSync(join(folder, 'crash.test.mjs'), readBlock({ path, has: 'stack.crashTest' }));
    const commands = codeBlocks(readFileSync(path, 'utf8'))
      .filter(({ language, code }) => language === 'sh' && /esbuild|crash\.test/.test(code))
      .map(({ code }) => code.replace('npx ', ''));
    return runShell(folder, commands.join('\n'));
  }

  test('passes with the printed commands', async () => {
    const { hasPassed, output } = await followPage(source);
    expect(hasPassed, output).toBe(true);
    expect(output).toMatch(/pass 1\n/);
    expect(output).not.toContain('HOLDFAST_');
  });

  test('shows a refused buyer without the idempotency key', async () => {
    const { hasPassed, output } = await followPage(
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
      { file: 'src/orders.ts', find: 'value: order', replace: 'value: order, isReplay' },
      { file: 'src/orders.ts', find: 'await enqueue(', replace: 'if (!isReplay) await enqueue(' },
      { file: 'test/crash.test.ts', find: 'events: ', replace: "faults: ['kill-after'], events: " },
    ]);
    expect(hasPassed).toBe(false);
    expect(output).toContain('goes wrong if it is killed just after');
    expect(output).toContain('AssertionError: the order is queued');
  });
});
