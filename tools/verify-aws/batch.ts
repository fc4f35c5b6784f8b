import { broken, type Finding, holds, skipped } from '../admin/verify/finding.ts';
import { seconds } from '../admin/verify/report.ts';
import { BATCH_CALLS, type MeasuredBatch } from './app/batch.ts';
import type { Deployment } from './deployment.ts';

const ATTEMPTS = 3;
/** moto serves one request at a time, so a request can wait there for 50 others. */
const FOR_EMULATOR = { requestTimeoutMs: 20_000, leaseMs: 120_000 };

/** A throttled batch shows the table's capacity and not the function's, so it is repeated. */
export async function checkBatch(deployment: Deployment): Promise<Finding> {
  const event = { batch: deployment.isEmulated ? FOR_EMULATOR : {} };
  for (let attempt = 1; ; attempt += 1) {
    const batch = await deployment.invoke<MeasuredBatch>('Probe', event);
    if (batch.throttledRequests === 0 || attempt === ATTEMPTS) return judge(deployment, batch);
  }
}

function judge({ isEmulated }: Deployment, batch: MeasuredBatch): Finding {
  const { failedCalls, lockError, throttledRequests } = batch;
  const detail = describe(batch);
  if (throttledRequests > 0) return skipped(`${detail}. Throttled requests: ${throttledRequests}`);
  if (failedCalls > 0 || lockError !== undefined) return broken(detail);
  return isEmulated ? skipped(`${detail}. An emulator gets longer timeouts`) : holds(detail);
}

function describe(batch: MeasuredBatch): string {
  const { memoryMb, peakMemoryMb, durationMs, failedCalls, firstError, lockError } = batch;
  const limit = memoryMb === undefined ? 'no limit of memory' : `${memoryMb} MB`;
  const memory = `with ${limit} (at most ${Math.round(peakMemoryMb)} MB used)`;
  const sentences = [
    `${memory}: ${BATCH_CALLS} parallel calls under a lock took ${seconds(durationMs)}, and ${failedCalls} failed`,
  ];
  if (firstError !== undefined) sentences.push(`The first: ${firstError}`);
  if (lockError !== undefined) sentences.push(`The lock around them failed: ${lockError}`);
  return sentences.join('. ');
}
