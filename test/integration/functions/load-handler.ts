import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { buildFunctions } from '../../../scripts/build-functions.mjs';

/** One for each of Vitest's workers, or a test could load a bundle that another is still writing. */
const FOLDER = `.build/functions/worker-${process.env.VITEST_POOL_ID ?? 0}`;
const ROOT = join(import.meta.dirname, '../../..');
let built: Promise<void> | undefined;

/** Returns the path of a function's bundle, as deployed. */
export async function bundleOf(name: string): Promise<string> {
  built ??= buildFunctions(FOLDER);
  await built;
  return join(ROOT, FOLDER, name, 'handler.mjs');
}

let loads = 0;

/**
 * Loads a bundled function as in a cold start. The environment is not restored afterwards, because
 * the SDK reads credentials with the first request.
 */
export async function loadHandler<Handler>(
  name: string,
  environment: Readonly<Record<string, string>>,
): Promise<Handler> {
  return loadHandlerAt<Handler>(await bundleOf(name), environment);
}

/** Loads a function from the path of its bundle. See {@link loadHandler}. */
export async function loadHandlerAt<Handler>(
  path: string,
  environment: Readonly<Record<string, string>>,
): Promise<Handler> {
  Object.assign(process.env, LAMBDA, environment);
  loads += 1;
  const module = await import(`${pathToFileURL(path).href}?load=${loads}`);
  return module.handler as Handler;
}

const LAMBDA = {
  AWS_REGION: 'us-east-1',
  AWS_ACCESS_KEY_ID: 'test',
  AWS_SECRET_ACCESS_KEY: 'test',
  // Don't print the logs of a hundred batches.
  POWERTOOLS_LOG_LEVEL: 'SILENT',
  POWERTOOLS_METRICS_DISABLED: 'true',
};
