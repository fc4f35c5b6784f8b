import type { Command } from 'commander';
import { printing, withHoldfast } from '../../action.ts';

/** Declares `doctor`, `cost` and `verify`. */
export function addDiagnosticCommands(program: Command): void {
  program
    .command('doctor')
    .description('find out why a program cannot use the table')
    .action(printing(async (holdfast) => (await import('./doctor.ts')).doctor(holdfast)));

  program
    .command('cost')
    .description('estimate the monthly cost of the table from its usage in the last day')
    .action(printing(async (holdfast) => (await import('./cost.ts')).cost(holdfast)));

  program
    .command('verify')
    .description(
      'check that the table behaves as Holdfast needs; takes a minute and costs under a cent',
    )
    .option(
      '--bus <name>',
      'also check that changes arrive on this event bus; waits up to 10 minutes',
    )
    .action(
      withHoldfast(async (_holdfast, _parameters, { table, namespace, bus, json }) =>
        (await import('./verify.ts')).check({ table, namespace, bus }, json === true),
      ),
    );
}
