/** The ticket shop's own crash test, on the packed package. */
import { cpSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Consumer, installPackage } from '../../release/package/consumer.ts';
import { runProcess } from '../../support/system/processes.ts';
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
    expect(output).toMatch(/Tests +2 passed/);
    expect(output).not.toContain('HOLDFAST_');
  });

  test('fails if the worker forgets the receipt', async () => {
    const { hasPassed, output } = await testCopy([
      {
        file: 'src/worker.ts',
        find: "if (charge) steps.send(tx, { step: 'email', number });",
        replace: '',
      },
      {
        file: 'test/crash.test.ts',
        find: "test('the last seats",
        replace: "test.skip('the last seats",
      },
    ]);
    expect(hasPassed).toBe(false);
    expect(output).toContain('AssertionError: one charge and one receipt');
  });
});
