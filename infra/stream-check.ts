import { Annotations, Stack } from 'aws-cdk-lib';
import { type CfnTable, type ITableV2, StreamViewType } from 'aws-cdk-lib/aws-dynamodb';
import type { Construct } from 'constructs';

/** Warns at synthesis if this app defines the table, and its stream lacks an image. */
export function warnOfIncompleteStream(scope: Construct, table: ITableV2): void {
  const resource = table.node.defaultChild as Pick<CfnTable, 'streamSpecification'> | undefined;
  // The settings of an imported table are unknown. The function reports its records instead.
  if (resource === undefined) return;
  // As late as possible, because the app can still change the table.
  scope.node.addValidation({
    validate(): string[] {
      const stream = Stack.of(table).resolve(resource.streamSpecification);
      const type: unknown = stream === undefined ? 'no stream' : stream.streamViewType;
      if (typeof type === 'string' && type !== StreamViewType.NEW_AND_OLD_IMAGES) {
        Annotations.of(scope).addWarningV2(
          'holdfast:incompleteStream',
          `fanOut needs a stream with NEW_AND_OLD_IMAGES, but ${table.node.path} has ${type}. ` +
            "Changes of locks, leaders and members can't be announced until you set that type",
        );
      }
      return [];
    },
  });
}
