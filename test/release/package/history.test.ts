/** A first-time user meets no history. `declarations-cases.ts` checks the built doc comments. */
import { readFileSync } from 'node:fs';
import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import { describe, expect, it } from 'vitest';
import { createProgram } from '../../../tools/cli/program.ts';
import { TestCli } from '../../support/system/command-line.ts';
import { findHistoryInComments, hasHistory } from './history.ts';
import { readDocuments } from './markdown.ts';

/** Returns all that `--help` prints, for a command and for each one below it. */
function listHelp(command: CommandUnknownOpts): string[] {
  let help = '';
  const writeOut = (text: string) => {
    help += text;
  };
  command.configureOutput({ writeOut }).outputHelp();
  return [help, ...command.commands.flatMap(listHelp)];
}

describe('earlier releases', () => {
  it('appear in the manual only on the upgrade page', () => {
    const manual = readDocuments().filter((path) => path.startsWith('docs/'));
    const withHistory = manual.filter((path) => hasHistory(readFileSync(path, 'utf8')));
    expect(withHistory).toEqual(['docs/operating/upgrade.md']);
  });

  it('appear in no --help', () => {
    expect(listHelp(createProgram(new TestCli())).filter((help) => hasHistory(help))).toEqual([]);
  });

  it("are found in a subcommand's description, option, and closing text", () => {
    const program = createProgram(new TestCli());
    const parent = program.command('parent');
    parent.command('first').summary('converts').description('converts the rows of 0.1.0');
    parent.command('second').option('--slow', 'as in earlier releases');
    parent.command('third').addHelpText('after', 'Processes on 1.0.0-rc.1 ignore it.');
    expect(listHelp(program).filter((help) => hasHistory(help))).toHaveLength(3);
  });

  it('are found across the lines of a doc comment, and not in code', () => {
    const text = '/**\n * Unknown for an earlier\n * release.\n */\nconst VERSION = "1.0.0-rc.1";';
    expect(findHistoryInComments(text)).toEqual([expect.stringContaining('earlier release.')]);
  });

  it.each([
    ['Since rc.12, it waits.', true],
    ['In 1.0.0-rc.5, it waited.', true],
    ['It has waited since 1.2.0.', true],
    ['npm install ./holdfast-1.0.0-rc.5.tgz', true],
    ['Older releases ignore it.', true],
    ['Install an earlier release of the SDK.', false],
    ['npm install other@1.2.0', false],
    ['Powertools 1.3.0 listens on 10.1.2.0', false],
  ])('are recognized in a text: %s', (text, expected) => {
    expect(hasHistory(text, '## Unreleased\n\n## 1.2.0 (2027-01-01)\n')).toBe(expected);
  });
});
