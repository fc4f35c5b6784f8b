import { readFileSync } from 'node:fs';
import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import { expect, test } from 'vitest';
import { createProgram } from '../../../../tools/cli/program.ts';
import { TestCli } from '../../../support/system/command-line.ts';

const page = readFileSync('docs/reference/commands.md', 'utf8');

/** Returns the code in each row of the table under a heading. */
function readRows(heading: string): string[][] {
  const section = page.split('\n## ').find((each) => each.startsWith(`${heading}\n`)) ?? '';
  return section
    .split('\n')
    .filter((line) => /^\| \[?`/.test(line))
    .map((line) => line.split('`').filter((_, index) => index % 2 === 1));
}

/** Returns the usage, the aliases, and the options of each command that `--help` shows. */
function listCommands(parent: CommandUnknownOpts, prefix = ''): string[][] {
  const visible = parent.createHelp().visibleCommands(parent);
  return parent.commands
    .filter((command) => visible.includes(command))
    .flatMap((command) => {
      const path = prefix + command.name();
      if (command.commands.length > 0) return listCommands(command, `${path} `);
      const usage = path + command.usage().replace('[options]', '');
      const aliases = command.aliases().map((alias) => prefix + alias);
      return [[usage, ...aliases, ...command.options.map(({ flags }) => flags)]];
    });
}

test('the reference lists exactly the commands and options of --help', () => {
  const rows = readRows('All commands');
  expect(rows).toEqual(listCommands(createProgram(new TestCli())));
  expect(rows).toContainEqual(['table migrate', '--dry-run']);
});

test('the reference lists exactly the options of every command', () => {
  const program = createProgram(new TestCli()).version('1');
  const options = program.createHelp().visibleOptions(program);
  expect(
    readRows('Options of every command').map((row) => row.filter((code) => code.startsWith('-'))),
  ).toEqual(options.map(({ short, long }) => (short === undefined ? [long] : [short, long])));
});
