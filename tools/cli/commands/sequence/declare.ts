import { printing } from '../../action.ts';
import type { Cli } from '../../context.ts';
import type { Program } from '../../parsing/global-options.ts';
import { parseWhole } from '../../parsing/values.ts';
import { EXAMPLES } from './examples.ts';

/** Declares `sequence` and its subcommands. */
export function addSequenceCommands(program: Program, cli: Cli): void {
  const sequences = program
    .command('sequence')
    .description('take unique numbers')
    .addHelpText('after', EXAMPLES.sequence);
  sequences
    .command('next <sequence>')
    .description('take the next number')
    .addHelpText('after', EXAMPLES.next)
    .action(
      printing(cli, async ({ holdfast }, [name]) =>
        (await import('./sequence.ts')).next(holdfast, name),
      ),
    );
  sequences
    .command('advance [sequence]')
    .description('move a sequence forward, for example after a restore')
    .option('--to <number>', 'go on with this number, unless it is further already', parseWhole)
    .option('--by <count>', 'skip this many numbers', parseWhole)
    .option('--all', 'every sequence of the namespace; scans the table')
    .addHelpText('after', EXAMPLES.advance)
    .action(
      printing(cli, async (context, [name], { to, by, all }) =>
        (await import('./sequence.ts')).advance(context, name, { to, by, all }),
      ),
    );
}
