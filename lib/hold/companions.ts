import { type Contender, FULL_LEASE, HOLDERS_MAX } from './decide.ts';
import type { Granted } from './grant.ts';
import type { HeldRow, Proposal } from './held-row.ts';
import type { Holder, Row } from './rows.ts';
import { TOKENS_PER_GRANT } from './tokens.ts';

/** Returns the number of shares that a process wants, if `room` shares are free for it. */
export type SharesWanted = (room: number) => number;

/** Additions to a take from the queue. */
interface Company {
  readonly companions: readonly Holder[];
  /** Number of units that must be free for the whole take. */
  readonly need: number;
}

/**
 * Further shares that one acquisition takes in its turn, for other callers of its process. Each
 * companion is an ordinary entry with its own id and tokens, and is renewed and released by itself.
 */
export class Companions {
  readonly #row: HeldRow;
  readonly #wanted: SharesWanted | undefined;
  /** Every companion sent so far, by id. A late copy of any of the takes may be the one applied. */
  readonly #proposed = new Map<string, Proposal>();

  constructor(row: HeldRow, wanted: SharesWanted | undefined) {
    this.#row = row;
    this.#wanted = wanted;
  }

  /**
   * Proposes companions for a take, or returns `undefined` if it should take only its own share.
   *
   * @param need units for the contender, and for the waiters ahead of it
   */
  propose(contender: Contender, { entry, deadline }: Proposal, need: number): Company | undefined {
    const { last: row, client } = this.#row;
    // Nothing extends a companion, so after a slow response it would be too short to use.
    const isTooSlow = 2 * client.roundTripMs > (1 - FULL_LEASE) * contender.leaseMs;
    if (row === undefined || this.#wanted === undefined || isTooSlow) return undefined;
    const length = this.#wanted(1 + spareShares(row, contender)) - 1;
    if (length <= 0) return undefined;
    const companions = Array.from({ length }, (_, index): Holder => {
      const own = { ...entry, token: entry.token + TOKENS_PER_GRANT * (index + 1) };
      const id = client.newId();
      this.#proposed.set(id, { entry: own, deadline });
      return { ...own, id };
    });
    // No condition can count holders. But each new holder lowers `free`, so a lower bound on `free`
    // keeps the simultaneous turns of several processes from overfilling a large semaphore's row.
    const placesLeft = HOLDERS_MAX - row.holders.length - 1 - length;
    return { companions, need: Math.max(need + length * entry.units, row.free - placesLeft) };
  }

  /** Returns the companions that a row shows. */
  grantedIn(row: Row | undefined, contender: Contender): readonly Granted[] {
    return (row?.holders ?? []).flatMap(({ id }): Granted[] => {
      const proposal = this.#proposed.get(id);
      return proposal ? [{ kind: 'granted', claim: { ...contender, id }, ...proposal, row }] : [];
    });
  }

  /** Returns the ids of all companions for their removal. No caller gets one of them afterwards. */
  abandon(): readonly string[] {
    const ids = [...this.#proposed.keys()];
    this.#proposed.clear();
    return ids;
  }
}

/** Returns how many more shares a waiter may take, without taking those of another waiter. */
function spareShares(row: Row, { units }: Contender): number {
  let { free } = row;
  let admitted = 0;
  for (const waiter of row.queue) {
    if (waiter.units > free) break;
    free -= waiter.units;
    admitted += 1;
  }
  const spare = Math.min(free / units, HOLDERS_MAX - row.holders.length - admitted);
  // Behind a waiter that doesn't fit, nobody can come back for more, so what is left stays unused.
  // Without such a waiter, the other processes need their part for their own further callers.
  const isBlocked = admitted < row.queue.length;
  return Math.floor(spare / (isBlocked ? 1 : Math.max(1, admitted)));
}
