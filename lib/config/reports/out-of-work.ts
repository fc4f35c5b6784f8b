const LISTENERS = new Set<() => void>();

function notify(): void {
  for (const listener of [...LISTENERS]) listener();
}

/**
 * Calls `listener` whenever this process has nothing left to do, and would exit, until the returned
 * function is called. All share one listener of the process, because Node warns of more than ten.
 */
export function onOutOfWork(listener: () => void): () => void {
  if (LISTENERS.size === 0) process.on('beforeExit', notify);
  LISTENERS.add(listener);
  return () => {
    LISTENERS.delete(listener);
    if (LISTENERS.size === 0) process.off('beforeExit', notify);
  };
}
