import { Argument, type Command } from 'commander';

/** Declares `completion`, and the hidden command that its scripts call. */
export function addCompletionCommands(program: Command): void {
  program
    .command('completion')
    .description('print a completion script for your shell')
    .addArgument(new Argument('<shell>').choices(['bash', 'zsh', 'fish'] as const))
    .action(async (shell) => {
      const { scriptFor } = await import('./completion.ts');
      console.log(scriptFor(shell, process.argv.slice(0, 2)));
    });

  program.command('complete [words...]', { hidden: true }).action(async (words: string[]) => {
    const { candidatesFor } = await import('./completion.ts');
    process.stdout.write(candidatesFor(program, words).join('\n'));
  });
}
