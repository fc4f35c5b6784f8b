/** The smallest function that takes a lock. It imports nothing else, for a true cold start. */
import { setTimeout as delay } from 'node:timers/promises';
import { Holdfast } from 'holdfast';

export interface FirstLock {
  readonly isCold: boolean;
  /** From the start of the process until this module had loaded. */
  readonly initMs: number;
  /** To take and release the lock. */
  readonly lockMs: number;
  /** Absent outside Lambda. */
  readonly memoryMb: string | undefined;
  readonly hasLoadedSdk: boolean;
  /** Names of the variables by which the sender is chosen. */
  readonly variables: readonly string[];
}

const holdfast = new Holdfast();
const initMs = performance.now();
let invocations = 0;
/** Kept, because after a lost response the SDK invokes the function again, which is then warm. */
let first: Pick<FirstLock, 'isCold' | 'lockMs'> | undefined;

/** With `abandons`, takes the lock of that name and hangs until the function times out. */
export const handler = holdfast.handler(async ({ abandons }: { abandons?: string }) => {
  invocations += 1;
  if (abandons !== undefined) await holdfast.lock(abandons).using(() => delay(3_600_000));
  const beganMs = performance.now();
  await holdfast.lock('first').using(async () => {});
  first ??= { isCold: invocations === 1, lockMs: performance.now() - beganMs };
  return {
    ...first,
    initMs,
    memoryMb: process.env.AWS_LAMBDA_FUNCTION_MEMORY_SIZE,
    hasLoadedSdk: Object.keys(require.cache).some((path) => path.includes('@aws-sdk')),
    variables: Object.keys(process.env).filter((name) => name.startsWith('AWS_')),
  } satisfies FirstLock;
});
