import { once } from 'node:events';
import { resolve } from 'node:path';
import { Worker } from 'node:worker_threads';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { build } from 'esbuild';
import { type LocalStack, type LocalStackOptions, startLocalStack } from '../../lib/local/index.ts';

export interface Workload {
  readonly handler: keyof typeof import('./handlers.ts');
  readonly events: readonly string[];
  readonly skip?: readonly string[];
}

export const WORKLOADS: readonly Workload[] = [
  { handler: 'byTransaction', events: ['a'] },
  { handler: 'byOnce', events: ['a'] },
  { handler: 'byLock', events: ['a', 'b'] },
];

const BUNDLE = resolve('.build/bench/crash-test/handlers.cjs');

/**
 * Bundles the handlers with the SDK, and starts their stack.
 *
 * @param start of another build than today's sources
 */
export async function prepare(
  start = startLocalStack,
  options: LocalStackOptions = {},
): Promise<LocalStack> {
  await build({
    entryPoints: ['bench/crash-test/handlers.ts'],
    outfile: BUNDLE,
    bundle: true,
    minify: true,
    platform: 'node',
    mainFields: ['module', 'main'],
  });
  return start({ tables: { data: ['id'] }, ...options });
}

/** Runs a crash test with the default faults, and returns the number of its runs. */
export async function crash(
  stack: LocalStack,
  workload: Workload,
  afterRun?: () => Promise<void>,
): Promise<number> {
  const dynamo = new DynamoDB(stack.clientConfig);
  async function check(): Promise<boolean> {
    const { Item } = await dynamo.getItem({ TableName: 'data', Key: { id: { S: 'total' } } });
    await afterRun?.();
    return Number(Item?.count?.N) === workload.events.length;
  }
  const test = stack.crashTest(BUNDLE, { ...workload, check });
  return (await test.finally(() => dynamo.destroy())).runs;
}

/** Loads the bundle in a plain thread, and invokes the handler once. */
export async function startCold(stack: LocalStack, { handler }: Workload): Promise<void> {
  const program = `require(${JSON.stringify(BUNDLE)})
    .${handler}(String(Math.random()), { getRemainingTimeInMillis: () => 30_000 })
    .then(() => process.exit());`;
  const { env } = stack;
  await once(new Worker(program, { eval: true, env }), 'exit');
}
