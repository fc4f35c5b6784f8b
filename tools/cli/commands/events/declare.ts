import type { Cli } from '../../context.ts';
import type { Program } from '../../parsing/global-options.ts';
import { parseUrl } from '../../parsing/values.ts';
import { EXAMPLES } from './examples.ts';

/** Declares `events` and its subcommand. */
export function addEventCommands(program: Program, cli: Cli): void {
  program
    .command('events')
    .description('send dropped change events again')
    .addHelpText('after', EXAMPLES.events)
    .command('resend')
    .description("send the events in the fan-out's queue of failures again; safe to repeat")
    .argument('<queue-url>', 'URL of the queue that the alarm Failures monitors', parseUrl)
    .option(
      '--bus <name>',
      'name or ARN of the event bus (default: the one that each event was for)',
    )
    .option('--delete-lost', 'also delete the notes of changes that are lost for good')
    .addHelpText('after', EXAMPLES.resend)
    .action(async (queueUrl, _, command) => {
      const { resendCommand } = await import('./command.ts');
      cli.setExitCode(await resendCommand(cli, queueUrl, command.optsWithGlobals()));
    });
}
