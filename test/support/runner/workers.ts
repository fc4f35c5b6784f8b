/** The largest heap in `vitest.config.ts`, and what Node needs besides. */
const BYTES_PER_WORKER = 1.25 * 2 ** 30;
/** The tests are known to pass with this many. */
const WORKERS_MAX = 8;

/** Returns the number of vitest's workers for a machine. */
export function countWorkers({ cores, bytes }: { cores: number; bytes: number }): number {
  // Slow tests wait for processes, leases and brokers a third of their time.
  const wanted = Math.floor(1.5 * cores);
  return Math.max(1, Math.min(wanted, Math.floor(bytes / BYTES_PER_WORKER), WORKERS_MAX));
}
