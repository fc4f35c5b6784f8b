import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import type { LocalTable } from '../../../lib/local/index.ts';
import { environmentFor } from '../../integration/processes/support/command-environment.ts';
import { buildRelease, LATEST_RELEASE } from '../../support/git/releases.ts';
import { type ProcessResult, runProcess } from '../../support/system/processes.ts';

/** Folder of today's built package. */
export const TODAY = resolve('.');
/** Folder of the latest release's sources and built package. */
export const RELEASED = buildRelease(LATEST_RELEASE);

/** Loads entry points of a built package, such as `/config`, into one object without types. */
export function load(folder: string, ...entries: readonly string[]) {
  const require = createRequire(join(folder, 'package.json'));
  return Object.assign({}, ...entries.map((entry) => require(`holdfast${entry}`)));
}

/** Runs the command line of a built package on a local table. */
export function command(
  folder: string,
  { endpoint }: LocalTable,
  words: readonly string[],
  input = '',
): Promise<ProcessResult> {
  const { bin } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const program = join(folder, bin.holdfast);
  const env = { ...environmentFor(endpoint), AWS_ENDPOINT_URL_DYNAMODB: endpoint };
  return runProcess(process.execPath, [program, ...words], { env, input });
}
