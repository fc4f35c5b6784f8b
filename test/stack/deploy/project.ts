import { delimiter, join } from 'node:path';
import { runOrThrow } from '../../support/processes.ts';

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
    AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true',
  };
}

/** An npm project whose commands see moto as their AWS account. */
export class Project {
  readonly folder: string;
  readonly #env: NodeJS.ProcessEnv;

  constructor(folder: string, endpoint: string) {
    const inherited = Object.entries(process.env).filter(
      ([name]) => !/^(AWS|HOLDFAST)_/.test(name),
    );
    this.folder = folder;
    this.#env = {
      ...Object.fromEntries(inherited),
      ...awsEnvironment(endpoint),
      PATH: join(folder, 'node_modules/.bin') + delimiter + process.env.PATH,
      CDK_DISABLE_CLI_TELEMETRY: 'true',
      CDK_DISABLE_VERSION_CHECK: 'true',
    };
  }

  /** Returns the command's output, or throws with it. */
  async run(file: string, ...args: readonly string[]): Promise<string> {
    const { stdout } = await runOrThrow(file, args, { cwd: this.folder, env: this.#env });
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
