import { Annotations, Stack } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { overridesOf } from './overrides.ts';
import { functionResourceOf } from './resource-kinds.ts';

const LAMBDA_DEFAULT_MB = 128;
const ENOUGH_MB = 256;
const LAMBDA_DEFAULT_SECONDS = 3;

/**
 * Adds an info message at synthesis if a program is a Lambda function with little memory or time.
 * A warning would fail `cdk synth --strict` for every function with Lambda's defaults.
 */
export function noteSmallFunction(program: unknown): void {
  if (!Construct.isConstruct(program)) return;
  const resource = functionResourceOf(program);
  if (resource === undefined) return;
  // Check during validation, which runs after aspects: an aspect can still change both values.
  program.node.addValidation({
    validate(): string[] {
      const { MemorySize = resource.memorySize, Timeout = resource.timeout } =
        overridesOf(resource);
      // A value that is unknown until deployment resolves to no number.
      const megabytes: unknown = Stack.of(resource).resolve(MemorySize) ?? LAMBDA_DEFAULT_MB;
      const seconds: unknown = Stack.of(resource).resolve(Timeout) ?? LAMBDA_DEFAULT_SECONDS;
      if (typeof megabytes === 'number' && megabytes < ENOUGH_MB) {
        Annotations.of(program).addInfoV2(
          'holdfast:littleMemory',
          `This function has ${megabytes} MB. Lambda assigns processor time by memory, so its ` +
            `first request to the table may time out. Set memorySize to ${ENOUGH_MB} or more`,
        );
      }
      if (typeof seconds === 'number' && seconds <= LAMBDA_DEFAULT_SECONDS) {
        Annotations.of(program).addInfoV2(
          'holdfast:shortTimeout',
          `This function times out after ${seconds} s, which leaves little time to retry a ` +
            'request or to wait for a lock. Set a longer timeout, such as 30 seconds',
        );
      }
      return [];
    },
  });
}
