import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import { afterEach, expect, test } from 'vitest';
import { setTarget } from '../../../../tools/admin/format/shell-command.ts';
import { createProgram } from '../../../../tools/cli/program.ts';
import { runWords, splitWords, TestCli } from '../../../support/system/command-line.ts';

afterEach(() => setTarget({}));

/** Returns a command and all below it that the help shows, each with its full name. */
function listCommands(
  command: CommandUnknownOpts,
  name = 'holdfast',
): [string, CommandUnknownOpts][] {
  const visible = command.createHelp().visibleCommands(command);
  const below = command.commands
    .filter((each) => visible.includes(each))
    .flatMap((each) => listCommands(each, `${name} ${each.name()}`));
  return [[name, command], ...below];
}

/** Returns no examples unless they end the help. */
async function readExamples(name: string): Promise<string[]> {
  const { stdout } = await runWords([...splitWords(name).slice(1), '--help']);
  const [section = ''] = /\nExamples:(\n {2}# .+\n {2}holdfast .+\n)+$/.exec(stdout) ?? [];
  return section.match(/(?<=^ {2})holdfast .+/gm) ?? [];
}

/** Parses a line with the real parser, and returns the name of the command that would run. */
async function parse(line: string): Promise<string | undefined> {
  const program = createProgram(new TestCli());
  let reached: string | undefined;
  for (const [name, command] of listCommands(program)) {
    if (command.commands.length > 0) continue;
    command.action(() => {
      // The parser only offers the kinds of `show` and `end`, and leaves their check to the action.
      for (const [index, { argChoices }] of command.registeredArguments.entries()) {
        if (argChoices) expect(argChoices).toContain(command.args[index]);
      }
      reached = name;
    });
  }
  await program.parseAsync(splitWords(line).slice(1), { from: 'user' });
  return reached;
}

const NAMES = listCommands(createProgram(new TestCli())).map(([name]) => name);

test.each(NAMES)('the help of %s ends with examples that parse', async (name) => {
  const examples = await readExamples(name);
  expect(examples).not.toEqual([]);
  expect(examples[0]).not.toMatch(/ (-y|--(yes|force|again|immediate|abandon|write))\b/);
  for (const line of examples) expect(await parse(line)).toMatch(new RegExp(`^${name}\\b`));
});

test.each([
  ['end', /end \S+ \S+ [^-]/],
  ['forget', /--unfinished/],
  ['config set', /--expect/],
  ['config delete', /--expect/],
  ['config rollback', /--to/],
  ['config rollout', /status$|--version/],
  ['lock', / -- /],
  ['elect', / -- /],
])('every example of %s has its safeguard', async (name, safeguard) => {
  expect.hasAssertions();
  for (const line of await readExamples(`holdfast ${name}`)) expect(line).toMatch(safeguard);
});

test.each([
  ['config delete limits --expcet 7', 'unknown option'],
  ['config delete', 'missing required argument'],
  ['schedule retry report --due today', 'is invalid'],
  ['show lokc deploy', 'lokc'],
])('the wrong example `%s` is noticed', async (words, message) => {
  await expect(parse(`holdfast ${words}`)).rejects.toThrow(message);
});
