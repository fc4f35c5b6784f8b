import type { Group } from '../../../lib/group/group.ts';
import type { VirtualClock } from '../../../lib/testing/index.ts';
import { DEFAULT_LEASE_MS_MAX, type Span } from './lifetimes.ts';
import type { Verdict } from './verdict.ts';

/** Three sweep intervals, because members whose leases end together stay listed for longer. */
const SWEEPS_MS = 15_000;
/** Where invocations overlap, what begins after its handler has ended may last this long. */
const BACKGROUND_MS = 900_000;

/** One call of `join`, whatever has come of it. */
export interface Member {
  /** Tells it from other members with the same id. */
  readonly address: string;
  readonly span: Span;
  /** True if another member may take its id. */
  readonly isReplaceable: boolean;
  departure?: 'it has left' | 'its join has failed';
}

/** Checks who is listed, a lease after the last fault. Kept locks still renew their sessions. */
export async function checkMembers(
  verdict: Verdict,
  members: readonly Member[],
  group: Pick<Group, 'view'>,
  clock: VirtualClock,
): Promise<void> {
  const leasesMs = members.map(
    ({ span }) => span.instance.host.actor.leaseMs ?? DEFAULT_LEASE_MS_MAX,
  );
  if (members.some((each) => each.departure === undefined && each.span.isInBackground)) {
    await clock.advance(BACKGROUND_MS);
  }
  await clock.advance(Math.max(...leasesMs) + SWEEPS_MS);
  const view = await clock.run(group.view());
  for (const member of members) {
    const isListed = view.members.some(({ address }) => address === member.address);
    const departure = departureOf(member, verdict.nowMs);
    const who = `a member of ${member.span.instance.host.label}`;
    verdict.count(isListed ? 'member is listed' : 'member is unlisted');
    if (isListed && departure !== undefined) {
      verdict.fail('membership', `${who} is still listed, although ${departure}`);
    } else if (!isListed && departure === undefined && !member.isReplaceable) {
      verdict.fail('membership', `${who} is not listed, although it has never left`);
    }
  }
}

function departureOf({ departure, span: { instance } }: Member, nowMs: number): string | undefined {
  if (departure !== undefined) return departure;
  if (instance.closedAtMs <= nowMs) return 'its instance is closed';
  if (instance.killedAtMs <= nowMs) return 'its process is dead';
  return instance.host.actor.platform.kind === 'function' ? 'its invocation is over' : undefined;
}
