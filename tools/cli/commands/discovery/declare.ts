import { printing, WATCH } from '../../action.ts';
import type { Cli } from '../../context.ts';
import type { Program } from '../../parsing/global-options.ts';
import { EXAMPLES } from './examples.ts';

/** Declares `leader` and `group`. */
export function addDiscoveryCommands(program: Program, cli: Cli): void {
  program
    .command('leader <election>')
    .description('show the current leader; a dead one counts until its lease is over')
    .option(...WATCH)
    .addHelpText('after', EXAMPLES.leader)
    .action(
      printing(cli, async ({ holdfast }, [name]) =>
        (await import('./discovery.ts')).leader(holdfast, name),
      ),
    );

  program
    .command('group <name>')
    .description('list the members of a group')
    .option(...WATCH)
    .addHelpText('after', EXAMPLES.group)
    .action(
      printing(cli, async ({ holdfast }, [name]) =>
        (await import('./discovery.ts')).members(holdfast, name),
      ),
    );
}
