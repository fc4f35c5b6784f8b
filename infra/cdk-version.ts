import { Runtime } from 'aws-cdk-lib/aws-lambda';
import { HoldfastError } from '../lib/core/util/errors.ts';

/** The oldest versions on which every option is synthesized before a release. */
export const OLDEST_PEERS = { 'aws-cdk-lib': '2.232.1', constructs: '10.4.2' } as const;

/**
 * An older CDK would silently ignore properties, such as the table's backups. The CDK doesn't
 * export its version, but got this constant at about the oldest one that the construct needs.
 *
 * @throws `peer-missing`
 */
export function checkCdkVersion(): void {
  if ('NODEJS_24_X' in Runtime) return;
  const message =
    `holdfast/infra needs aws-cdk-lib ${OLDEST_PEERS['aws-cdk-lib']} or newer: ` +
    'npm install --save-dev aws-cdk-lib@2 constructs@10';
  throw new HoldfastError('peer-missing', message);
}
