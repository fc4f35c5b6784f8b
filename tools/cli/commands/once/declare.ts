import { Argument } from '@commander-js/extra-typings';
import { FORGET_CAUTION, FORGET_EFFECT, SETTLE_ADVICE } from '../../../admin/format/once.ts';
import { printing } from '../../action.ts';
import type { Cli } from '../../context.ts';
import type { Program } from '../../parsing/global-options.ts';
import { EXAMPLES } from './examples.ts';

const HELP_COLUMNS = 80;

/** Declares `forget`. `ls once` and `show once` are declared in `inspect`. */
export function addOnceCommands(program: Program, cli: Cli): void {
  program
    .command('forget')
    .description('erase the record of a once, so that its work runs again')
    .addArgument(new Argument('<kind>').choices(['once']))
    .argument('<key>')
    .option('--unfinished', 'only if it has died or failed: never erase a success')
    .option('-y, --yes', 'do not ask')
    .addHelpText('after', ({ command }) => {
      const text = `\n${FORGET_EFFECT}\n\n${SETTLE_ADVICE} ${FORGET_CAUTION}`;
      return command.createHelp().boxWrap(text, HELP_COLUMNS);
    })
    .addHelpText('after', EXAMPLES.forget)
    .action(
      printing(cli, async (context, [, key], { yes, unfinished }) =>
        (await import('./forget.ts')).forgetOnce(context, key, { yes, unfinished }),
      ),
    );
}
