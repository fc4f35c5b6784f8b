import { delimiter, join } from 'node:path';
import { runOrThrow } from '../../support/system/processes.ts';

export const ACCOUNT = '123456789012';
export const REGION = 'us-east-1';

/** Variables that send every AWS client to `endpoint`, and keep it from looking anywhere else. */
export function awsEnvironment(endpoint: string, accessKeyId = 'check'): Record<string, string> {
  return {
    AWS_ENDPOINT_URL: endpoint,
    AWS_REGION: REGION,
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: 'check',
    AWS_CONFIG_FILE: '/dev/null',
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    AWS_EC2_METADATA_DISABLED: 'true',
  };
}

/** The environment of this process, with `endpoint` in place of any AWS account. */
export function loopbackEnvironment(endpoint: string, accessKeyId?: string): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(AWS|HOLDFAST)_/.test(name));
  const direct = ['localhost,127.0.0.1', process.env.no_proxy ?? process.env.NO_PROXY ?? []];
  const noProxy = direct.flat().join();
  return {
    ...Object.fromEntries(inherited),
    ...awsEnvironment(endpoint, accessKeyId),
    no_proxy: noProxy,
    NO_PROXY: noProxy,
  };
}

/** An npm project whose commands use the AWS account of an environment. */
export class Project {
  readonly folder: string;
  readonly #env: NodeJS.ProcessEnv;

  constructor(folder: string, environment: NodeJS.ProcessEnv) {
    this.folder = folder;
    this.#env = {
      ...environment,
      PATH: join(folder, 'node_modules/.bin') + delimiter + process.env.PATH,
      CDK_DISABLE_CLI_TELEMETRY: 'true',
      CDK_DISABLE_VERSION_CHECK: 'true',
    };
  }

  /** Returns the command's output, or throws with it. */
  async run(file: string, ...args: readonly string[]): Promise<string> {
    const options = { cwd: this.folder, env: this.#env };
    const { stdout } = await runOrThrow(file, args, options);
    return stdout.trim();
  }

  install(...packages: readonly string[]): Promise<string> {
    const options = ['--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund'];
    return this.run('npm', 'install', ...options, ...packages);
  }

  cdk(...args: readonly string[]): Promise<string> {
    return this.run('cdk', ...args, '--no-notices', '--no-version-reporting');
  }

  /** Without a change set, which the CDK would poll for seconds. */
  deploy(...args: readonly string[]): Promise<string> {
    return this.cdk('deploy', '--method=direct', '--require-approval=never', ...args);
  }
}
