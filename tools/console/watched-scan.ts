import type { Runtime } from '../../lib/core/runtime/runtime.ts';
import { readTableBytes } from '../../lib/core/table/dynamo/scan.ts';
import { errorOf } from '../../lib/core/table/failure.ts';
import { sleep } from '../../lib/core/util/clock.ts';
import type { ScanProgress } from '../admin/scan/overview.ts';
import type { ScanControl } from '../admin/scan/scan-table.ts';

/** Together they are shorter than the first pause of `PatientSender`, whose next is 15 seconds. */
const SILENCE_MS = 1_000;
const PROBE_MS = 3_500;

type OnProgress = (progress: ScanProgress) => void;

/**
 * Runs a scan, and gives it up if neither the scan nor a small request gets any response. Left
 * alone, a scan repeats a lost request so rarely that it finds a recovery up to 40 seconds late. A
 * long scan is left alone, because starting over would cost more than that wait.
 *
 * @throws `store-unavailable`, and the errors of `scan`
 */
export async function watchScan<Result>(
  runtime: Runtime,
  scan: (options: ScanControl & { readonly onProgress: OnProgress }) => Promise<Result>,
  onProgress?: OnProgress,
): Promise<Result> {
  const { clock, table } = runtime.client;
  const over = new AbortController();
  const { signal } = over;
  let activity = 0;
  let isLong = false;
  const failWhenSilent = async (): Promise<never> => {
    while (true) {
      const before = activity;
      await sleep(clock, SILENCE_MS, signal);
      signal.throwIfAborted();
      if (isLong || activity > before) continue;
      if ((await isResponding(runtime)) || activity > before) continue;
      const message = `no response within ${SILENCE_MS + PROBE_MS} ms`;
      throw errorOf(`table '${table}'`, { reason: 'timeout', retryable: true, message });
    }
  };
  const result = scan({
    signal,
    onActivity: () => {
      activity += 1;
    },
    onProgress: (progress) => {
      activity += 1;
      isLong = progress.isLong;
      onProgress?.(progress);
    },
  });
  return Promise.race([result, failWhenSilent()]).finally(() => over.abort());
}

/** A refusal is a response too, so this needs no permission. */
async function isResponding({ connection, client }: Runtime): Promise<boolean> {
  const late = new AbortController();
  const timer = client.clock.startTimer(PROBE_MS, () => late.abort());
  if (connection !== undefined) await readTableBytes(connection, client.table, late.signal);
  timer.cancel();
  return !late.signal.aborted;
}
