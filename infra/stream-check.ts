import { Stack } from 'aws-cdk-lib';
import { type CfnTable, type ITableV2, StreamViewType } from 'aws-cdk-lib/aws-dynamodb';
import type { Construct } from 'constructs';
import type { StreamFilter } from '../functions/fanout/filters.ts';
import { SORT_KEY } from '../lib/core/table/schema.ts';
import { refuseUnlessAcknowledged } from './refusal.ts';

const INCOMPLETE = {
  id: 'holdfast:incompleteStream',
  exception: 'If you can do without those events',
} as const;

/** Fails synthesis if this app defines the table, and its stream lacks an image. */
export function refuseIncompleteStream(scope: Construct, table: ITableV2): void {
  const resource = table.node.defaultChild as Pick<CfnTable, 'streamSpecification'> | undefined;
  // The settings of an imported table are unknown. The function reports its records instead.
  if (resource === undefined) return;
  refuseUnlessAcknowledged(scope, INCOMPLETE, () => {
    const stream = Stack.of(table).resolve(resource.streamSpecification);
    const type: unknown = stream === undefined ? 'no stream' : stream.streamViewType;
    if (typeof type !== 'string' || type === StreamViewType.NEW_AND_OLD_IMAGES) return undefined;
    return (
      `fanOut needs a stream with NEW_AND_OLD_IMAGES, but ${table.node.path} has ${type}. ` +
      "Changes of locks, leaders and members can't be announced until you set that type"
    );
  });
}

/**
 * Returns the filter that an imported table needs besides `filters`, if any. A filter on the new
 * image drops every record of a stream without that image, so the function would have nothing to
 * report. This filter passes those records, and matches none of a complete stream.
 */
export function filtersForIncompleteStream(
  table: ITableV2,
  filters: readonly StreamFilter[],
): readonly object[] {
  if (table.node.defaultChild !== undefined) return [];
  const sortKeys = filters
    .filter(({ dynamodb }) => dynamodb.NewImage !== undefined)
    .flatMap(({ dynamodb }) => dynamodb.Keys[SORT_KEY]?.S ?? []);
  if (sortKeys.length === 0) return [];
  const dynamodb = {
    Keys: { [SORT_KEY]: { S: sortKeys } },
    StreamViewType: [StreamViewType.KEYS_ONLY, StreamViewType.OLD_IMAGE],
  };
  return [{ eventName: ['INSERT', 'MODIFY'], dynamodb }];
}

export function requireStream(taker: string, { tableStreamArn }: ITableV2): string {
  if (tableStreamArn !== undefined) return tableStreamArn;
  const advice = 'set tableStreamArn, or give the table a stream with NEW_AND_OLD_IMAGES';
  throw new Error(`${taker} needs the stream of the table: ${advice}`);
}
