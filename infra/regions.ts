import { Token } from 'aws-cdk-lib';
import { checkKnown } from '../lib/core/util/option-checks.ts';
import type { OtherRegions } from './props.ts';
import { checkKind } from './resource-kinds.ts';

/** AWS requires three regions, including that of the stack. */
const OTHERS = 2;

/**
 * Checks the number of regions. CloudFormation checks if they can be combined, which AWS changes
 * from time to time.
 *
 * @throws Error if the regions are invalid
 */
export function checkRegions(multiRegion: OtherRegions, region: string): void {
  checkKnown(multiRegion, ['replicas', 'witness', 'replicaKeyArns'], 'multiRegion');
  if (Token.isUnresolved(region)) {
    throw new Error(
      "multiRegion: set the region of the stack, for example env: { region: 'us-east-1' }",
    );
  }
  const { replicas, witness } = multiRegion;
  checkKind('multiRegion.replicas', replicas, 'list');
  const others = [...replicas, ...(witness === undefined ? [] : [witness])];
  const isRight =
    replicas.length > 0 &&
    others.length === OTHERS &&
    new Set([region, ...others]).size === OTHERS + 1;
  if (isRight) return;
  throw new Error(
    `multiRegion: expected two replicas, or one and a witness, in regions other than ${region}; ` +
      `got ${JSON.stringify(multiRegion)}`,
  );
}
