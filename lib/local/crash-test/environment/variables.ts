import { devNull } from 'node:os';

export type Variables = Readonly<Record<string, string>>;

const DEFAULTS: Variables = {
  // A developer's profile could give the handler real keys, other endpoints, or other retries.
  AWS_CONFIG_FILE: devNull,
  AWS_SHARED_CREDENTIALS_FILE: devNull,
  AWS_EC2_METADATA_DISABLED: 'true',
};

/** Returns the variables of the function under test, which inherits none from the test's process. */
export function mergeVariables(ofStack: Variables, given: Variables): Variables {
  const { AWS_ENDPOINT_URL_DYNAMODB = '' } = ofStack;
  return {
    ...DEFAULTS,
    // Leads the clients of other AWS services to a refusal, unless the test names a stand-in.
    AWS_ENDPOINT_URL: AWS_ENDPOINT_URL_DYNAMODB,
    ...ofStack,
    ...given,
    AWS_ENDPOINT_URL_DYNAMODB,
  };
}

/** Replaces the stack's address in every variable, so that no client gets around the faults. */
export function redirectToPort(variables: Variables, port: number): Variables {
  const stackPort = new URL(variables.AWS_ENDPOINT_URL_DYNAMODB ?? '').port || 80;
  const address = new RegExp(`\\b(127\\.0\\.0\\.1|localhost):${stackPort}\\b`, 'g');
  const redirect = (value: string): string => value.replace(address, `127.0.0.1:${port}`);
  return Object.fromEntries(
    Object.entries(variables).map(([name, value]) => [name, redirect(value)]),
  );
}
