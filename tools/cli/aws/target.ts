import type { Target } from '../../admin/format/shell-command.ts';
import type { Program } from '../parsing/global-options.ts';
import type { AwsOptions } from './aws-options.ts';

/**
 * Reads the application that the user has chosen. Variables count like options, because they are
 * often set for a single command.
 */
export function readTarget(program: Program, environment: NodeJS.ProcessEnv): Target {
  const chosen = (name: 'table' | 'namespace'): string | undefined => {
    const value: string = program.getOptionValue(name);
    // An option with the default value must stay, because it may override a variable.
    if (program.getOptionValueSource(name) === 'cli') return value;
    const option = program.options.find((each) => each.name() === name);
    return value === option?.defaultValue ? undefined : value;
  };
  const place = readAwsTarget(program.opts(), environment);
  return { table: chosen('table'), namespace: chosen('namespace'), ...place };
}

/**
 * Reads where the options and variables send the requests to a service.
 *
 * @param service as in the name of its endpoint variable
 */
export function readAwsTarget(
  { profile, region, endpointUrl }: AwsOptions,
  environment: NodeJS.ProcessEnv,
  service = 'DYNAMODB',
): AwsOptions {
  const variable = (name: string): string | undefined => environment[name] || undefined;
  const endpoint = variable(`AWS_ENDPOINT_URL_${service}`) ?? variable('AWS_ENDPOINT_URL');
  const isIgnored = variable('AWS_IGNORE_CONFIGURED_ENDPOINT_URLS') === 'true';
  return {
    profile: profile ?? variable('AWS_PROFILE'),
    region: region || (variable('AWS_REGION') ?? variable('AWS_DEFAULT_REGION')),
    endpointUrl: endpointUrl ?? (isIgnored ? undefined : endpoint),
  };
}

/** Returns the Region that the SDK finds without an option or a variable, or '' if there is none. */
export async function readRegionOfProfile(profile: string | undefined): Promise<string> {
  const { DynamoDBClient } = await import('@aws-sdk/client-dynamodb');
  return new DynamoDBClient({ ...(profile && { profile }) }).config.region().catch(() => '');
}
