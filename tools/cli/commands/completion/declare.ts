import { Argument } from '@commander-js/extra-typings';
import type { Cli } from '../../context.ts';
import type { Program } from '../../parsing/global-options.ts';
import { EXAMPLES } from './examples.ts';

/** Declares `completion`, and the hidden command that its scripts call. */
export function addCompletionCommands(program: Program, { terminal }: Cli): void {
  program
    .command('completion')
    .description('print a completion script for your shell')
    .addArgument(new Argument('<shell>').choices(['bash', 'zsh', 'fish'] as const))
    .addHelpText('after', EXAMPLES.completion)
    .action(async (shell) => {
      const { scriptFor } = await import('./completion.ts');
      terminal.print(scriptFor(shell, process.argv.slice(0, 2)));
    });

  program.command('complete [words...]', { hidden: true }).action(async (words) => {
    const { candidatesFor } = await import('./completion.ts');
    terminal.stdout.write(candidatesFor(program, words).join('\n'));
  });
}
