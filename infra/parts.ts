import type { ITableV2 } from 'aws-cdk-lib/aws-dynamodb';
import type { FanOut } from './fan-out.ts';
import type { GarbageSweep } from './garbage-sweep.ts';
import type { RolloutGuard } from './rollout-guard.ts';
import type { Sentinel } from './sentinel.ts';

/** The resources for which there are alarms and graphs. */
export interface Parts {
  readonly table: ITableV2;
  readonly fanOut: FanOut | undefined;
  readonly sentinel: Sentinel | undefined;
  readonly rolloutGuards: readonly RolloutGuard[];
  readonly garbageSweep: GarbageSweep | undefined;
}
