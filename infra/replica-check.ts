import { CfnResource, Stack } from 'aws-cdk-lib';
import { CfnGlobalTable, type ITableV2, MultiRegionConsistency } from 'aws-cdk-lib/aws-dynamodb';
import type { Construct } from 'constructs';
import { overridesOf } from './overrides.ts';
import { refuseUnlessAcknowledged } from './refusal.ts';
import { isResource } from './resource-kinds.ts';

const EVENTUAL = {
  id: 'holdfast:eventualReplica',
  exception: 'If the replica only stands by, and all programs use one Region at a time',
} as const;

/** Fails synthesis if this app gives the table a replica that is only eventually consistent. */
export function refuseEventualReplicas(scope: Construct, table: ITableV2): void {
  refuseUnlessAcknowledged(scope, EVENTUAL, () => {
    if (!hasEventualReplicas(table)) return undefined;
    return (
      `${table.node.path} has an eventually consistent replica, so two Regions could grant the ` +
      'same lock. Remove the replica, or create a new table with the option multiRegion'
    );
  });
}

function hasEventualReplicas(table: ITableV2): boolean {
  const resource = table.node.defaultChild;
  // The older `Table` adds its replicas through custom resources, and never consistent ones.
  if (!isResource(resource, CfnGlobalTable)) return table.node.findAll().some(isCustomReplica);
  const overrides = overridesOf(resource);
  const { MultiRegionConsistency: chosen = resource.multiRegionConsistency } = overrides;
  const consistency: unknown = Stack.of(table).resolve(chosen);
  // A value that is unknown until deployment is an object.
  if (consistency === MultiRegionConsistency.STRONG || typeof consistency === 'object')
    return false;
  // An override of one replica's property is no list, and leaves their number as it is.
  const given = Array.isArray(overrides.Replicas) ? overrides.Replicas : resource.replicas;
  const replicas: unknown = Stack.of(table).resolve(given);
  return Array.isArray(replicas) && replicas.length > 1;
}

function isCustomReplica(construct: unknown): boolean {
  return (
    CfnResource.isCfnResource(construct) && construct.cfnResourceType === 'Custom::DynamoDBReplica'
  );
}
