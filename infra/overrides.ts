import type { CfnResource } from 'aws-cdk-lib';

/**
 * Returns the properties that `addPropertyOverride` has set, for which the CDK has no public
 * getter. A property that an override deletes is present, with the value `undefined`.
 */
export function overridesOf(resource: CfnResource): Readonly<Record<string, unknown>> {
  return Object(Reflect.get(resource, 'rawOverrides')?.Properties);
}
