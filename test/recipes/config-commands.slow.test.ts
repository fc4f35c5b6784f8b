/** The manual's commands that change a configuration, when they come late or twice. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { config } from '../../lib/config/index.ts';
import { startLocalStack } from '../../lib/local/index.ts';
import { TestCli } from '../support/system/command-line.ts';
import { applyEdit, type Edit } from './load.ts';

const stack = await startLocalStack();
const folder = mkdtempSync(join(tmpdir(), 'holdfast-commands-'));
const file = join(folder, 'document.json');

beforeAll(() => {
  writeFileSync(file, '{ "from": "file" }');
  for (const [name, value] of Object.entries(stack.env)) vi.stubEnv(name, value);
  vi.stubEnv('AWS_LAMBDA_FUNCTION_NAME', undefined);
});
afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
  return stack.stop();
});

describe.each([
  { path: 'docs/extras/flags.md', name: 'flags', expected: 0, good: { to: 1, from: 'file' } },
  {
    path: 'docs/operating/change-configuration.md',
    name: 'limits',
    expected: 7,
    good: { to: 7, from: 'before' },
  },
])('the commands of $path', ({ path, name, expected, good }) => {
  const document = config<{ from: string }>(stack.holdfast, name);

  /** Runs the page's command, and returns where the document is from afterwards. */
  async function run(verb: 'set' | 'rollback', edit?: Edit): Promise<string> {
    const [, line = ''] =
      new RegExp(`^ *npx holdfast (config ${verb} .*)`, 'm').exec(readFileSync(path, 'utf8')) ?? [];
    const words = Array.from(applyEdit(line, edit).match(/'.*'|\S+/g) ?? [], (word) =>
      word.endsWith('.json') ? file : word,
    );
    const cli = new TestCli({ environment: process.env });
    await cli.run(verb === 'rollback' ? [...words, '--yes'] : words);
    return String((await document.get({ maxAgeMs: 0 })).value.from);
  }

  test("neither overwrite a colleague's change nor undo a rollback", async () => {
    for (let count = 0; count < expected; count += 1) await document.publish({ from: 'before' });
    expect(await run('set')).toBe('file');
    await document.publish({ from: 'colleague' });
    await expect(run('set')).rejects.toMatchObject({ code: 'config-conflict' });
    expect(await run('set', { find: `--expect ${expected}`, replace: '' })).toBe('file');

    const rollBackTwice = async (edit?: Edit) => {
      await document.publish({ from: 'mistake' });
      return [await run('rollback', edit), await run('rollback', edit)];
    };
    expect(await rollBackTwice()).toEqual([good.from, good.from]);
    const unpinned = rollBackTwice({ find: `--to ${good.to}`, replace: '' });
    await expect(unpinned).rejects.toMatchObject({ code: 'config-conflict' });
    expect((await document.get({ maxAgeMs: 0 })).value.from).toBe(good.from);
  });
});
