import type { Hold } from '../hold/hold.ts';
import { emitWarning } from '../util/warn.ts';

/** Shortest time between two warnings about one election, set of slots, or set of partitions. */
const WARN_AGAIN_MS = 60_000;

/** Warns of a stuck callback, for a call that starts it again and so has nobody to throw to. */
export function warnIfStuck({ name, grant }: Hold): void {
  if (!grant.isStuck) return;
  const { runtime, client, resource } = grant.row;
  const recent = runtime.shared('stuck warnings', () => new Map<string, number>());
  const nowMs = client.clock.monotonicMs();
  for (const [each, atMs] of recent) if (nowMs - atMs >= WARN_AGAIN_MS) recent.delete(each);
  const topic = `${resource.kind} ${resource.name}`;
  if (recent.has(topic)) return;
  recent.set(topic, nowMs);
  const remedy = 'Pass hold.signal to the work, and call hold.reportProgress() in its loop';
  const message = `${name} was lost, because its function exceeded stuckAfterMs. ${remedy}`;
  emitWarning('HOLDFAST_STUCK', message);
}
