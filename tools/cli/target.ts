import type { Command } from 'commander';
import type { Target } from '../admin/shell-command.ts';

/**
 * Reads the application that the user has chosen. The variables for the table, the namespace and
 * the profile count too, because they are often set for a single command.
 */
export function readTarget(program: Command, environment: NodeJS.ProcessEnv): Target {
  const chosen = (name: 'table' | 'namespace'): string | undefined => {
    const value: string = program.getOptionValue(name);
    // An option with the default value must stay, because it may override a variable.
    if (program.getOptionValueSource(name) === 'cli') return value;
    const option = program.options.find((each) => each.name() === name);
    return value === option?.defaultValue ? undefined : value;
  };
  const { profile, region, endpointUrl } = program.opts<Target>();
  return {
    table: chosen('table'),
    namespace: chosen('namespace'),
    profile: profile ?? (environment.AWS_PROFILE || undefined),
    region,
    endpointUrl,
  };
}
