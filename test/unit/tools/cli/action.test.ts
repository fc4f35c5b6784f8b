import { expect, expectTypeOf, test } from 'vitest';
import { VirtualTable } from '../../../../lib/testing/index.ts';
import { printing, withHoldfast } from '../../../../tools/cli/action.ts';
import { publishing } from '../../../../tools/cli/commands/config/options.ts';
import { declareProgram } from '../../../../tools/cli/parsing/global-options.ts';
import { parseWhole } from '../../../../tools/cli/parsing/values.ts';
import { UNCHANGED } from '../../../../tools/cli/terminal/result.ts';
import { TestCli } from '../../../support/system/command-line.ts';

function declare(environment: NodeJS.ProcessEnv = {}) {
  const cli = new TestCli({
    environment,
    open: async () => new VirtualTable().process('operator').holdfast,
  });
  const program = declareProgram();
  const command = program.command('delete <name>').option('--expect <version>', '', parseWhole);
  const run = (line: string) => program.parseAsync(line.split(' '), { from: 'user' });
  return { cli, command, run };
}

test("an action gets the declared types, and a misspelled option doesn't compile", async () => {
  const { cli, command, run } = declare();
  // @ts-expect-error: the option is `expect`.
  command.action(withHoldfast(cli, async (_context, _operands, { expcet: _ }) => 0));
  // @ts-expect-error: the option is `expect`.
  command.action(printing(cli, async (_context, _operands, { expcet: _ }) => UNCHANGED));
  // @ts-expect-error: the option is `expect`.
  command.action(publishing(cli, async (_context, _operands, { expcet: _ }) => UNCHANGED));
  command.action(
    publishing(cli, async (_context, operands, { expect: version, table }) => {
      expectTypeOf(operands).toEqualTypeOf<[string]>();
      expectTypeOf(version).toEqualTypeOf<number | undefined>();
      expectTypeOf(table).toEqualTypeOf<string>();
      return { data: [operands, version, table], text: '' };
    }),
  );
  await run('delete limits --expect 7 --table shop --json');
  expect(JSON.parse(cli.terminal.written.stdout)).toEqual([['limits'], 7, 'shop']);
});

test("--profile reaches the command's environment, and not that of its children", async () => {
  const { cli, command, run } = declare({ AWS_PROFILE: 'staging' });
  command.action(
    printing(cli, async ({ environment, childEnvironment }) => ({
      data: null,
      text: `${environment.AWS_PROFILE} ${childEnvironment.AWS_PROFILE}`,
    })),
  );
  await run('delete limits --profile locks');
  expect(cli.terminal.written.stdout).toBe('locks staging\n');
});
