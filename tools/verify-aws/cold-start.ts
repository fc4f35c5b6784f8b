import { broken, type Finding, holds, skipped } from '../admin/verify/finding.ts';
import type { FirstLock } from './app/holder.ts';
import { HOLDER_MEMORY_MB } from './app/names.ts';

/** Several times what the manual expects, with room for a lost request. */
const LOCK_MS_MAX = 7_000;

export function judgeColdLock({ isCold, initMs, lockMs, memoryMb }: FirstLock): Finding {
  const times = `${Math.round(initMs)} ms to start, ${Math.round(lockMs)} ms to lock and release`;
  if (!isCold) return skipped('the function was warm already');
  if (memoryMb !== `${HOLDER_MEMORY_MB}`) return skipped(`${times}, but not in Lambda's limits`);
  const detail = `with ${memoryMb} MB: ${times}`;
  return lockMs > LOCK_MS_MAX
    ? broken(`${detail}, which is above ${LOCK_MS_MAX} ms`)
    : holds(detail);
}

/** In Lambda, Holdfast promises to sign its own requests, and not to load the SDK. */
export function judgeSender({ hasLoadedSdk, variables }: FirstLock): Finding {
  if (!hasLoadedSdk) return holds("Holdfast's own, without loading the SDK");
  if (variables.includes('AWS_ENDPOINT_URL')) return skipped('the SDK, as with every emulator');
  return broken(`the SDK was loaded. Lambda has set ${variables.join(', ')}`);
}
