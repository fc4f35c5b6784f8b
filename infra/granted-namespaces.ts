/** Remembers the grants of all `Holdfast` constructs, for the checks at synthesis. */
import { Token } from 'aws-cdk-lib';
import type { IGrantable } from 'aws-cdk-lib/aws-iam';
import type { IConstruct } from 'constructs';

/** Stands for the grant of an operator, and for a list that is unknown until deployment. */
export const ANY_NAMESPACE = '*';

/** Namespaces by the function or role that may use them, and by the app that grants them. */
const GRANTED = new WeakMap<IGrantable | IConstruct, readonly string[]>();

export function recordGrant(
  scope: IConstruct,
  grantee: IGrantable,
  namespaces: readonly string[],
): void {
  const added = Token.isUnresolved(namespaces) ? [ANY_NAMESPACE] : namespaces;
  for (const key of [grantee, scope.node.root]) {
    GRANTED.set(key, [...listGrantedNamespaces(key), ...added]);
  }
}

/** Lists the namespaces of any of these functions, roles, or apps, each once. */
export function listGrantedNamespaces(
  ...keys: readonly (IGrantable | IConstruct | undefined)[]
): string[] {
  return [...new Set(keys.flatMap((key) => (key && GRANTED.get(key)) ?? []))];
}
