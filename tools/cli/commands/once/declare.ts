import { Argument } from '@commander-js/extra-typings';
import { FORGET_CAUTION, FORGET_EFFECT, SETTLE_ADVICE } from '../../../admin/format/once.ts';
import { RESET_EFFECT } from '../../../admin/format/rate-limits.ts';
import { printing } from '../../action.ts';
import type { Cli } from '../../context.ts';
import type { Program } from '../../parsing/global-options.ts';
import { EXAMPLES } from './examples.ts';

const HELP_COLUMNS = 80;

/** Declares `forget` and `reset`. */
export function addClearingCommands(program: Program, cli: Cli): void {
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
        (await import('./show.ts')).forgetOnce(context, key, { yes, unfinished }),
      ),
    );

  program
    .command('reset')
    .description('fill the bucket of one key of a rate limit')
    .addArgument(new Argument('<kind>').choices(['rate-limit']))
    .argument('<name>')
    .argument('[key]', 'default: the bucket of calls without a key')
    .option('-y, --yes', 'do not ask')
    .addHelpText('after', `\n${RESET_EFFECT}`)
    .addHelpText('after', EXAMPLES.reset)
    .action(
      printing(cli, async (context, [, name, key], { yes }) =>
        (await import('../rate-limit/rate-limit.ts')).resetKey(context, { name, key }, { yes }),
      ),
    );
}
