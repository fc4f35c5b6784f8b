/** The smallest function that takes a lock. It imports nothing else, for a true cold start. */
import { setTimeout as delay } from 'node:timers/promises';
import { Holdfast } from 'holdfast';
import { ABANDONED } from './names.ts';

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

export const handler = holdfast.handler(async ({ hangs }: { hangs?: boolean }) => {
  invocations += 1;
  if (hangs) await holdfast.lock(ABANDONED).using(() => delay(3_600_000));
  const beganMs = performance.now();
  await holdfast.lock('first').using(async () => {});
  return {
    isCold: invocations === 1,
    initMs,
    lockMs: performance.now() - beganMs,
    memoryMb: process.env.AWS_LAMBDA_FUNCTION_MEMORY_SIZE,
    hasLoadedSdk: Object.keys(require.cache).some((path) => path.includes('@aws-sdk')),
    variables: Object.keys(process.env).filter((name) => name.startsWith('AWS_')),
  } satisfies FirstLock;
});
