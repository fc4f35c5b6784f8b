import type { Stack } from '@aws-sdk/client-cloudformation';

/** What `cdk bootstrap` has set up in a region. */
export interface Bootstrap {
  /** Part of the names of its roles. */
  readonly qualifier: string;
  /** @default the name that follows from the qualifier */
  readonly bucket?: string | undefined;
}

/** The name that `cdk bootstrap` gives its stack by default. */
export const BOOTSTRAP_STACK = 'CDKToolkit';
export const DEFAULT_QUALIFIER = 'hnb659fds';

/** Returns the bootstrap that a stack is, if it is one. One that has failed has no outputs. */
export function bootstrapOf({
  Parameters = [],
  Outputs = [],
}: Partial<Stack> = {}): Bootstrap | undefined {
  const output = (key: string) => Outputs.find(({ OutputKey }) => OutputKey === key)?.OutputValue;
  if (output('BootstrapVersion') === undefined) return undefined;
  const parameter = Parameters.find(({ ParameterKey }) => ParameterKey === 'Qualifier');
  return {
    qualifier: parameter?.ParameterValue ?? DEFAULT_QUALIFIER,
    bucket: output('BucketName'),
  };
}
