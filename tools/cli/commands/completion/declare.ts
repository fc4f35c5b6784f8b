import { Argument, type Command } from 'commander';
import type { Cli } from '../../context.ts';

/** Declares `completion`, and the hidden command that its scripts call. */
export function addCompletionCommands(program: Command, { terminal }: Cli): void {
  program
    .command('completion')
    .description('print a completion script for your shell')
    .addArgument(new Argument('<shell>').choices(['bash', 'zsh', 'fish'] as const))
    .action(async (shell) => {
      const { scriptFor } = await import('./completion.ts');
      terminal.print(scriptFor(shell, process.argv.slice(0, 2)));
    });

  program.command('complete [words...]', { hidden: true }).action(async (words: string[]) => {
    const { candidatesFor } = await import('./completion.ts');
    terminal.stdout.write(candidatesFor(program, words).join('\n'));
  });
}
