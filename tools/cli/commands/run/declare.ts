import { Option } from '@commander-js/extra-typings';
import { printing, withHoldfast } from '../../action.ts';
import type { Cli } from '../../context.ts';
import type { Program } from '../../parsing/global-options.ts';
import { parseDuration, parseLease, parseWhole } from '../../parsing/values.ts';
import { EXAMPLES } from './examples.ts';

const SEMAPHORE_HELP = `
-n uses a separate semaphore: "lock x -n 1" and "lock x" do not exclude each other.
Its first use sets its size. To change it: holdfast semaphore resize <name> <permits>`;

/** Declares `lock` and `elect`, which run another command, and `semaphore` for `lock -n`. */
export function addRunCommands(program: Program, cli: Cli): void {
  const leaseOption = new Option(
    '--lease <duration>',
    'lease; an outage of over a third of it can stop the command',
  )
    .argParser(parseLease)
    .default(30_000, '30s');

  program
    .command('lock <name> <command...>')
    .description('run a command while holding a lock')
    .usage('[options] <name> -- <command...>')
    .option('--try', 'do not wait if the lock is taken')
    .option(
      '--timeout <duration>',
      'stop waiting after this time, such as 90s or 5m',
      parseDuration,
    )
    .option('-n, --permits <number>', 'use a semaphore with this many permits instead', parseWhole)
    .addOption(leaseOption)
    .addHelpText('after', SEMAPHORE_HELP)
    .addHelpText('after', EXAMPLES.lock)
    .action(
      withHoldfast(cli, async (context, [name, command], options) => {
        const { lock } = await import('./lock.ts');
        const { lease: leaseMs, permits, try: triesOnce, timeout } = options;
        if (triesOnce === true && timeout !== undefined) {
          context.terminal.warn('--timeout is ignored, because --try does not wait');
        }
        const timeoutMs = triesOnce === true ? 0 : timeout;
        return lock(context, name, command, { leaseMs, timeoutMs, permits });
      }),
    );

  program
    .command('elect <name> <command...>')
    .description('run a command while this process is the leader; campaign again after a loss')
    .usage('[options] <name> -- <command...>')
    .option('--value <text>', 'shown to others, such as an address', '')
    .addOption(leaseOption)
    .addHelpText('after', EXAMPLES.elect)
    .action(
      withHoldfast(cli, async (context, [name, command], { lease: leaseMs, value }) =>
        (await import('./lock.ts')).elect(context, name, command, { leaseMs, value }),
      ),
    );

  addSemaphore(program, cli);

  program
    .command('guard <command...>', { hidden: true })
    .action(async (command) => (await import('./guard.ts')).guard(cli.terminal, command));
}

function addSemaphore(program: Program, cli: Cli): void {
  program
    .command('semaphore')
    .description('manage semaphores, such as those of lock -n')
    .addHelpText('after', EXAMPLES.semaphore)
    .command('resize')
    .description('change the number of permits for all processes')
    .argument('<name>')
    .argument('<permits>', 'new number of permits', parseWhole)
    .addHelpText('after', EXAMPLES.resize)
    .action(
      printing(cli, async ({ holdfast }, [name, permits]) =>
        (await import('./semaphore.ts')).resize(holdfast, name, permits),
      ),
    );
}
