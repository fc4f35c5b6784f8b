import { Command, Option } from '@commander-js/extra-typings';
import { parseUrl } from './values.ts';

export type Program = ReturnType<typeof declareProgram>;
export type GlobalOptions = ReturnType<Program['opts']>;
/** A command such as `config`, which only has subcommands. */
export type CommandGroup = Command<[], Record<never, never>, GlobalOptions>;

/** Declares `holdfast` with the options of every command. Their types are inferred from this. */
export function declareProgram() {
  return new Command('holdfast')
    .addOption(
      new Option('-t, --table <name>', 'table name').env('HOLDFAST_TABLE').default('coordination'),
    )
    .addOption(
      new Option('-s, --namespace <name>', 'namespace in the table')
        .env('HOLDFAST_NAMESPACE')
        .default('default'),
    )
    .option('--region <name>', 'AWS region (env: AWS_REGION, AWS_DEFAULT_REGION)')
    .option('--profile <name>', 'AWS profile (env: AWS_PROFILE)')
    .option(
      '--endpoint-url <url>',
      'address to use instead of AWS (env: AWS_ENDPOINT_URL)',
      parseUrl,
    )
    .option('--json', 'print JSON');
}
