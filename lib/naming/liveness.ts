/** Finds out whether claims of names still last: neither their lease nor their hold has ended. */

import { type HoldSight, READS_AT_ONCE } from '../core/hold/held-row.ts';
import { holdsOf } from '../core/holdable/holds.ts';
import type { ReadStamp } from '../core/request/read-time.ts';
import type { CallLimits } from '../core/request/second-try.ts';
import type { TableTime } from '../core/request/table-clock.ts';
import type { Runtime } from '../core/runtime/runtime.ts';
import type { ItemAddress } from '../core/table/engine.ts';
import { errorOf } from '../core/table/failure.ts';
import { type HoldReference, type NameRow, nameRowOf } from './rows.ts';
import type { End } from './shortening.ts';

/** The rows of one read. A missing row has no stamp. */
interface Reading<Row> {
  readonly rows: readonly Row[];
  readonly readAt: ReadStamp | undefined;
}

/** Judges the claims that one call has read. */
export class Liveness {
  readonly #runtime: Runtime;
  readonly #title: string;
  readonly #call: CallLimits;

  /** @param title for error messages, such as `name 'zoe'` */
  constructor(runtime: Runtime, title: string, call: CallLimits) {
    this.#runtime = runtime;
    this.#title = title;
    this.#call = call;
  }

  /**
   * True unless the claim is known to have ended. Judges by the present time, so it is only for a
   * write that is conditional on `row`.
   */
  async isKept(row: NameRow): Promise<boolean> {
    if (hasExpired(row, this.#runtime.client.time.forVerdict())) return false;
    return row.hold === undefined || 'entry' in (await this.#findHold(row.hold));
  }

  /**
   * Returns the end that a claim with `shorten: false` inherits, or `undefined` if that is over.
   * A guess won't do: a claim that inherited a past end would succeed, and leave the name free.
   *
   * @throws the table's error if the lease or the hold can't be checked
   */
  async findEnd(row: NameRow, address: ItemAddress): Promise<End | undefined> {
    const { until, hold } = row;
    if (until === undefined && hold === undefined) return row;
    const { time } = this.#runtime.client;
    if (time.forVerdict().earliest === -Infinity) {
      const { signal } = this.#call;
      await this.#runtime
        .retrying(this.#title, { signal, needsTime: true })
        .read(address, nameRowOf);
    }
    if (hasExpired(row, time.forVerdict())) return undefined;
    if (hold === undefined) return row;
    const sight = await this.#findHold(hold);
    // An entry with another id is a tombstone: an operator has ended the hold.
    if (!('entry' in sight) || sight.entry.id !== hold.id) return undefined;
    if (sight.failure !== undefined) throw errorOf(this.#title, sight.failure);
    // Store the token that a conversion has given the hold. 1.0.0-rc.14 takes the name for free if
    // the tokens differ.
    return { until, hold: { ...hold, token: sight.entry.token } };
  }

  /** Returns the rows of `read` whose claims last. `signal` ends the reads of their holds. */
  async lookUp<Row extends NameRow>(
    read: () => Promise<Reading<Row>>,
    signal?: AbortSignal,
  ): Promise<readonly Row[]> {
    const { time } = this.#runtime.client;
    const readClaims = async () => {
      const { rows, readAt } = await read();
      const asOf = time.asOf(readAt);
      const claims = rows.filter((row) => row.display !== undefined && !hasExpired(row, asOf));
      return { claims, earliest: asOf.earliest };
    };
    const first = await readClaims();
    const holds = first.claims.flatMap(({ hold }) => hold ?? []);
    const ended = await this.#findEnded(holds, signal);
    // Read the names again if a hold may have ended after their read, because the owner may have
    // confirmed or moved a name before that. A new hold in the second read needs no check: its
    // claim was made during this call.
    const isOutdated = [...ended.values()].some((endedAt) => endedAt >= first.earliest);
    const { claims } = isOutdated ? await readClaims() : first;
    return claims.filter(({ hold }) => hold === undefined || !ended.has(hold.id));
  }

  /** Returns when holds have ended, by their ids. Reads each once, since names may share one. */
  async #findEnded(
    holds: readonly HoldReference[],
    signal?: AbortSignal,
  ): Promise<ReadonlyMap<string, number>> {
    const distinct = [...new Map(holds.map((hold) => [hold.id, hold])).values()];
    const ended = new Map<string, number>();
    for (let from = 0; from < distinct.length; from += READS_AT_ONCE) {
      const checks = distinct.slice(from, from + READS_AT_ONCE).map(async (hold) => {
        const sight = await this.#findHold(hold, signal);
        if ('endedAt' in sight) ended.set(hold.id, sight.endedAt);
      });
      await Promise.all(checks);
    }
    return ended;
  }

  #findHold(hold: HoldReference, signal?: AbortSignal): Promise<HoldSight> {
    return holdsOf(this.#runtime).row(hold).findHold(hold.id, signal, this.#call);
  }
}

function hasExpired({ until }: NameRow, { earliest }: TableTime): boolean {
  return until !== undefined && until < earliest;
}
