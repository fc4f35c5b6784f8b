import { Annotations } from 'aws-cdk-lib';
import type { IConstruct } from 'constructs';

/**
 * Fails synthesis for a problem, unless the app has acknowledged its id for `scope` or a parent.
 *
 * @param findProblem called during validation, because the app can change its resources until then
 * @param exception says when the problem is none, as in "If the replica only stands by"
 */
export function refuseUnlessAcknowledged(
  scope: IConstruct,
  { id, exception }: { readonly id: `holdfast:${string}`; readonly exception: string },
  findProblem: () => string | undefined,
): void {
  scope.node.addValidation({
    validate(): string[] {
      const problem = findProblem();
      if (problem === undefined) return [];
      const message = `${problem}. ${exception}, call Annotations.of(stack).acknowledgeWarning('${id}')`;
      // The CDK has no getter for acknowledgments, but it leaves out a warning that has one.
      Annotations.of(scope).addWarningV2(id, message);
      const isShown = scope.node.metadata.some(
        ({ data }) => typeof data === 'string' && data.startsWith(message),
      );
      return isShown ? [message] : [];
    },
  });
}
