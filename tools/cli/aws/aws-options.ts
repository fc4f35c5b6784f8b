import type { ProxyConnections } from './proxy.ts';
import { ProxySettings } from './proxy-settings.ts';

/** Options that mean the same as in the AWS CLI. */
export interface AwsOptions {
  readonly region?: string | undefined;
  readonly profile?: string | undefined;
  readonly endpointUrl?: string | undefined;
}

/**
 * Passes the options to the AWS SDK, with the precedence of the AWS CLI. Variables reach every
 * client that a command creates, and older versions of the SDK take a profile in no other way.
 *
 * Unlike the AWS CLI, the SDK prefers `AWS_PROFILE` to access keys. Changing that would move
 * existing scripts to another account.
 */
export function applyAwsOptions(options: AwsOptions, environment: NodeJS.ProcessEnv): void {
  const region = options.region || environment.AWS_REGION || environment.AWS_DEFAULT_REGION;
  if (region) environment.AWS_REGION = region;
  if (options.profile !== undefined) {
    environment.AWS_PROFILE = options.profile;
    delete environment.AWS_ACCESS_KEY_ID;
    delete environment.AWS_SECRET_ACCESS_KEY;
    delete environment.AWS_SESSION_TOKEN;
  }
  if (options.endpointUrl !== undefined) {
    for (const name of Object.keys(environment)) {
      if (name.startsWith('AWS_ENDPOINT_URL_')) delete environment[name];
    }
    environment.AWS_ENDPOINT_URL = options.endpointUrl;
    environment.AWS_IGNORE_CONFIGURED_ENDPOINT_URLS = 'false';
  }
}

/**
 * Follows the proxy variables, which the AWS SDK ignores. Returns `undefined` if there are none.
 *
 * @throws `invalid-argument`
 */
export async function connectProxy(
  environment: NodeJS.ProcessEnv,
): Promise<ProxyConnections | undefined> {
  const settings = ProxySettings.read(environment);
  return settings && (await import('./proxy.ts')).openProxy(settings);
}
