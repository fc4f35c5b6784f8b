/**
 * The reference's tables of commands and options are made from `--help`. After a change of a
 * command, run this file with `--update`.
 */
import { resolve } from 'node:path';
import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import { expect, test } from 'vitest';
import { fill } from '../../../../bench/common/markdown.ts';
import { createProgram } from '../../../../tools/cli/program.ts';
import { TestCli } from '../../../support/system/command-line.ts';

const PAGE = 'docs/reference/commands.md';

const asCode = (texts: readonly string[]) => texts.map((text) => `\`${text}\``).join(', ');

/** Returns the usage with its aliases, the summary, and the options of each visible command. */
function listCommands(parent: CommandUnknownOpts, prefix = ''): string[][] {
  const help = parent.createHelp();
  const visible = help.visibleCommands(parent);
  return parent.commands
    .filter((command) => visible.includes(command))
    .flatMap((command) => {
      const path = prefix + command.name();
      if (command.commands.length > 0) return listCommands(command, `${path} `);
      const usage = path + command.usage().replace('[options]', '');
      const aliases = command.aliases().map((alias) => prefix + alias);
      const options = command.options.filter(({ hidden }) => !hidden).map(({ flags }) => flags);
      return [[asCode([usage, ...aliases]), help.subcommandDescription(command), asCode(options)]];
    });
}

function listGlobalOptions(program: CommandUnknownOpts): string[][] {
  const help = program.createHelp();
  return help
    .visibleOptions(program)
    .map((option) => [asCode([option.flags]), help.optionDescription(option)]);
}

function tableOf(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const rule = `${'|---'.repeat(head.length)}|\n`;
  const [first, ...rest] = [head, ...rows].map((cells) => `| ${cells.join(' | ')} |\n`);
  return first + rule + rest.join('');
}

function renderPage(program: CommandUnknownOpts): string {
  const [, page] = fill(PAGE, {
    commands: tableOf(['command', 'purpose', 'options'], listCommands(program)),
    options: tableOf(['option', 'meaning'], listGlobalOptions(program)),
  });
  return page;
}

const createVersioned = () => createProgram(new TestCli()).version('1');

test('the reference has the commands and options of --help', () =>
  expect(renderPage(createVersioned())).toMatchFileSnapshot(resolve(PAGE)));

test('a new subcommand, its option, and a new global option each change the reference', () => {
  const program = createVersioned().option('--loud', 'say more');
  program.command('parent').command('child <name>').description('grow').option('--slow');
  const page = renderPage(program);
  expect(page).toContain('| `parent child <name>` | grow | `--slow` |\n');
  expect(page).toContain('| `--loud` | say more |\n');
});
