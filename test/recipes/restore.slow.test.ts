/** The commands of the page on restoring, as an operator pastes them. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { advance, next } from '../../tools/cli/commands/sequence/sequence.ts';
import { codeBlocks } from '../release/package/markdown.ts';
import { Stage } from '../support/stage/stage.ts';
import { contextOf } from '../support/system/command-line.ts';
import { runProcess } from '../support/system/processes.ts';

/** Without the indentation of numbered steps, which would hide their blocks. */
const page = readFileSync('docs/operating/restore.md', 'utf8').replace(/^ {3}/gm, '');
const commands = codeBlocks(page).flatMap(({ language, code }) => (language === 'sh' ? code : []));

/** Stands in for the AWS CLI, with a table that is active after 45 minutes. */
const STAND_IN = `now=0
sleep() { now=$((now + $1)); }
aws() {
  case $2 in
    restore-*) ;;
    wait) now=$((now + 480)); [ $now -ge 2700 ] ;;
    *) [ $now -ge 2700 ] && echo applied || echo refused ;;
  esac
}`;

async function outcomesOf(script: string): Promise<string[]> {
  const { stdout } = await runProcess('sh', ['-c', `${STAND_IN}\n${script}`]);
  return stdout.trim().split('\n');
}

test('the settings of a restored table wait until it is active', async () => {
  const [script = ''] = commands;
  expect(await outcomesOf(script)).toEqual(Array(4).fill('applied'));
  const withoutLoops = script.replace(/^until (.*); do .*/gm, '$1');
  expect(await outcomesOf(withoutLoops)).toEqual(Array(4).fill('refused'));
});

test('the first invoice after a restore follows the last one', async () => {
  const [, last] = /the last invoice in your own data is (\d+)/.exec(page) ?? [];
  const [, to] = /sequence advance invoices --to (\d+)/.exec(page) ?? [];
  const stage = new Stage();
  const { holdfast } = stage.process('operator');
  await stage.run(advance(contextOf(holdfast), 'invoices', { to: Number(to) }));
  expect((await stage.run(next(holdfast, 'invoices'))).data).toBe(Number(last) + 1);
});

test('the commands of a restore have no comments, which an interactive zsh would run', () => {
  expect(commands).toHaveLength(5);
  expect(commands.join('\n')).not.toContain('#');
});

test.each(['table', 'serverless', 'complete'])(
  'a copy of %s.json refers only to the restored table',
  async (name) => {
    const cwd = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    cpSync('templates', join(cwd, 'node_modules/holdfast/templates'), { recursive: true });
    const script = codeBlocks(page).find(({ language }) => language === 'javascript');
    writeFileSync(join(cwd, 'use-restored-table.mjs'), script?.code ?? '');
    const command = commands.find((code) => code.startsWith('node ')) ?? '';
    const result = await runProcess('sh', ['-c', command.replace('table.json', `${name}.json`)], {
      cwd,
    });
    expect(result).toMatchObject({ code: 0 });

    const arn = 'arn:aws:dynamodb:eu-west-1:123456789012:table/coordination-2';
    const original = JSON.parse(readFileSync(`templates/${name}.json`, 'utf8'));
    delete original.Resources.Table;
    // Control: removing the table alone leaves references to it.
    expect(JSON.stringify(original)).toContain('"Table"');
    const expected = JSON.stringify(original)
      .replaceAll('{"Ref":"Table"}', '"coordination-2"')
      .replaceAll('{"Fn::GetAtt":["Table","Arn"]}', `"${arn}"`)
      .replaceAll('{"Fn::GetAtt":["Table","StreamArn"]}', `"${arn}/stream/2026-12-17T13:00:00.000"`)
      .replaceAll('../dist/', 'node_modules/holdfast/dist/');
    const copy = readFileSync(join(cwd, 'restored.json'), 'utf8');
    expect(JSON.parse(copy)).toEqual(JSON.parse(expected));
    expect(copy).not.toMatch(/"Table"|\$\{Table\b/);
  },
);
