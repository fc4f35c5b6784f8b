/** The commands of the page on restoring, as an operator pastes them. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { advance, next } from '../../tools/cli/commands/sequence/sequence.ts';
import { codeBlocks } from '../release/package/markdown.ts';
import { resolveTemplate } from '../stack/synthesis/resolve-template.ts';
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

describe.each(['table', 'serverless', 'complete'])('templates/%s.json', (name) => {
  const path = `templates/${name}.json`;
  const arn = 'arn:aws:dynamodb:eu-west-1:123456789012:table/coordination-2';

  test("refers only to the restored table, with the page's parameter", () => {
    const [, parameter = '', streamArn = ''] = /--parameter-overrides (\w+)=(\S+)/.exec(page) ?? [];
    const { Resources, Outputs } = resolveTemplate(path);
    const { Table, ...others } = Resources;
    expect(Table.Type).toBe('AWS::DynamoDB::GlobalTable');
    const expected = JSON.stringify([others, Outputs])
      .replaceAll('{"Ref":"Table"}', '"coordination-2"')
      .replaceAll('{"Fn::GetAtt":["Table","Arn"]}', `"${arn}"`)
      .replaceAll('{"Fn::GetAtt":["Table","StreamArn"]}', `"${streamArn}"`);
    const restored = resolveTemplate(path, { [parameter]: streamArn });
    expect([restored.Resources, restored.Outputs]).toEqual(JSON.parse(expected));
    expect(expected).not.toMatch(/"Table"|\$\{Table\b/);
  });

  test.each(['coordination-2', arn])('refuses %s in place of the stream', (RestoredStreamArn) => {
    expect(() => resolveTemplate(path, { RestoredStreamArn })).toThrow('is refused');
  });
});
