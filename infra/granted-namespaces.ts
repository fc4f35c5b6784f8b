/** Remembers the grants of all `Holdfast` constructs, for the checks at synthesis. */
import { Token } from 'aws-cdk-lib';
import type { IGrantable } from 'aws-cdk-lib/aws-iam';

/** Stands for the grant of an operator, and for a list that is unknown until deployment. */
export const ANY_NAMESPACE = '*';

/** Namespaces by the function or role that may use them. */
const GRANTED = new WeakMap<IGrantable, readonly string[]>();

export function recordGrant(grantee: IGrantable, namespaces: readonly string[]): void {
  const added = Token.isUnresolved(namespaces) ? [ANY_NAMESPACE] : namespaces;
  GRANTED.set(grantee, [...listGrantedNamespaces(grantee), ...added]);
}

/** Lists the namespaces of any of these functions or roles, each once. */
export function listGrantedNamespaces(...keys: readonly (IGrantable | undefined)[]): string[] {
  return [...new Set(keys.flatMap((key) => (key && GRANTED.get(key)) ?? []))];
}
