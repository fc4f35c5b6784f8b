import { labelOf } from '../../../../../lib/core/hold/row/rows.ts';
import { checkProgress, checkPromptness, type Span } from '../../../checkers/holds.ts';
import type { Verdict } from '../../../checkers/verdict.ts';
import type { Probe } from './probe.ts';
import type { RowHistory, Stay } from './row-history.ts';

/** A waiter that has been dead for this long must not delay others. */
const LONG_DEAD_MS = 60_000;
/** A poll that just misses the release, the next one, and a take that may be refused once. */
const ROUND_TRIPS = 4;

/** The waits for one resource, and everything that may have kept it from them. */
interface Contention {
  readonly history: RowHistory;
  readonly probes: readonly Probe[];
  readonly waits: readonly (Span & { readonly name: string; readonly probe: Probe })[];
  /** Times when a caller had the resource. */
  readonly uses: readonly Span[];
  readonly longestLeaseMs: number;
}

/** Checks that waiters get past dead holders in time, and take a free resource at once. */
export function checkWaits(contention: Contention): Readonly<Record<string, Verdict>> {
  const { history, probes, waits, uses, longestLeaseMs } = contention;
  const { world } = probes[0] as Probe;
  const faults = probes.flatMap((probe) => probe.faults);
  const holders = history.stays.filter(({ token }) => token !== undefined);
  const progress = checkProgress({
    waits: waits.map((wait) => ({ ...wait, faults })),
    uses: [...uses, ...holders.map(({ fromMs }) => ({ fromMs, toMs: fromMs }))],
    longestLeaseMs,
  });

  const waiters = history.stays.filter(({ token }) => token === undefined);
  const obstacles = [
    ...probes.flatMap(({ stalls }) => stalls),
    ...uses,
    ...holders,
    ...waiters.flatMap((stay) => graceOf(stay, contention)),
  ];
  const { latency, staleness, rates } = world.faultProfile;
  const travelMs = ROUND_TRIPS * 2 * latency.toMs + (rates['stale-read'] ? staleness.toMs : 0);
  const delays = waits.map((wait) => ({ ...wait, faults: obstacles }));
  return { progress, grants: checkPromptness(delays, travelMs) };
}

/** Returns the time in which a queue entry without a live waiter may still be taken for one. */
function graceOf(stay: Stay, { probes, history }: Contention): Span[] {
  const owner = probes.find(({ label }) => label === labelOf(stay.id));
  const grant = history.stays.find(({ id, token }) => id === stay.id && token !== undefined);
  const abandonedMs = Math.min(
    owner?.aliveUntilMs ?? stay.fromMs,
    owner?.removals.get(stay.attribute)?.[0]?.fromMs ?? Infinity,
    grant?.fromMs ?? Infinity,
  );
  const fromMs = Math.max(abandonedMs, stay.fromMs);
  const toMs = Math.min(stay.toMs, abandonedMs + LONG_DEAD_MS);
  return toMs > fromMs ? [{ fromMs, toMs }] : [];
}
