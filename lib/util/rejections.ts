/** Returns true if a reason is the watcher's own, which then reports it in its own way. */
type Watcher = (reason: unknown) => boolean;

const watchers = new Set<Watcher>();

/**
 * Shows `watcher` the rejections that nobody handles, until the returned function is called. Those
 * that it doesn't take end the process as usual, and the program's own listeners see all of them.
 */
export function watchUnhandledRejections(watcher: Watcher): () => void {
  watchers.add(watcher);
  process.off('unhandledRejection', offer).on('unhandledRejection', offer);
  return () => {
    watchers.delete(watcher);
    if (watchers.size === 0) process.off('unhandledRejection', offer);
  };
}

function offer(reason: unknown): void {
  const takers = [...watchers].filter((watcher) => watcher(reason));
  if (takers.length > 0 || process.listenerCount('unhandledRejection') > 1) return;
  // Node took this listener for the program's handler, so it must see the rejection again.
  process.off('unhandledRejection', offer);
  void Promise.reject(reason);
}
