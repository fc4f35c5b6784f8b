/** Tells whether a resource is in another account or Region than a stack. */

import { type Environment, Token } from 'aws-cdk-lib';

/** Prefers the ARN, because the `env` of an imported resource can be that of the importing stack. */
export function locationOf(arn: string | undefined, resource: object): Environment {
  const [prefix, , , region, account] = `${arn}`.split(':');
  if (prefix === 'arn' && region && account) return { region, account };
  return { ...Reflect.get(resource, 'env') };
}

/** False if either account or Region is unknown until deployment. */
export function differ(ofResource: string | undefined, ofStack: string): boolean {
  if (ofResource === undefined || [ofResource, ofStack].some(Token.isUnresolved)) return false;
  return ofResource !== ofStack;
}

export function areApart(one: Environment, other: Required<Environment>): boolean {
  return differ(one.account, other.account) || differ(one.region, other.region);
}
