import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

/** Creates an empty folder, which is deleted when the running test has finished. */
export function temporaryFolder(): string {
  const { path, remove } = mkdtempDisposableSync(join(tmpdir(), 'holdfast-'));
  onTestFinished(remove);
  return path;
}
