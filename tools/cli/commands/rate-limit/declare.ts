import { Argument } from '@commander-js/extra-typings';
import { RESET_EFFECT } from '../../../admin/format/rate-limits.ts';
import { printing } from '../../action.ts';
import type { Cli } from '../../context.ts';
import type { Program } from '../../parsing/global-options.ts';
import { EXAMPLES } from './examples.ts';

/** Declares `reset`. `show rate-limit` is declared in `inspect`. */
export function addRateLimitCommands(program: Program, cli: Cli): void {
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
        (await import('./rate-limit.ts')).resetKey(context, { name, key }, { yes }),
      ),
    );
}
