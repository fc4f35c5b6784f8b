import { CloudAssembly } from 'aws-cdk-lib/cx-api';
import { afterAll } from 'vitest';

/**
 * Deletes the temporary folders of apps without an `outdir` after the suite. The CDK does so only
 * when its process exits, and vitest kills its workers instead.
 */
export function removeAssembliesAfterAll(): void {
  afterAll(() => CloudAssembly.cleanupTemporaryDirectories());
}
