import { setImmediate } from 'node:timers/promises';

/** Returns the reasons of the rejections that nobody has handled during `work`. */
export async function unhandledDuring(work: () => Promise<void>): Promise<unknown[]> {
  const others = process.listeners('unhandledRejection');
  const found: unknown[] = [];
  process.removeAllListeners('unhandledRejection');
  process.on('unhandledRejection', (error) => found.push(error));
  try {
    await work();
    await setImmediate();
    return found;
  } finally {
    process.removeAllListeners('unhandledRejection');
    for (const listener of others) process.on('unhandledRejection', listener);
  }
}
