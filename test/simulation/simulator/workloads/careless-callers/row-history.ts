import { type Holder, rowOf } from '../../../../../lib/core/hold/row/rows.ts';
import { originalId } from '../../../../../lib/core/hold/row/tombstone.ts';
import { placeInGroup } from '../../../../../lib/core/table/schema.ts';
import type { Clock } from '../../../../../lib/core/util/clock.ts';
import type { RowChange } from '../../table.ts';

/** The stay of a holder's or a waiter's entry in the row, in true time. */
export interface Stay {
  readonly id: string;
  readonly attribute: string;
  /** `undefined` for a waiter. */
  readonly token: number | undefined;
  readonly isGuess: boolean;
  readonly fromMs: number;
  /** Infinite while it is in the row, also as a tombstone. */
  toMs: number;
  /** End of its own lease. */
  untilMs: number;
  session?: string | undefined;
  /** Time when an operator's write took it from its owner. */
  oustedAtMs: number;
  /** Time from which an operator has given up on exclusion: by an immediate end, or a delete. */
  forcedAtMs: number;
}

interface Heartbeat {
  readonly atMs: number;
  readonly expiresAtMs: number;
}

/** Records the truth about one row, and about the sessions that keep its entries alive. */
export class RowHistory {
  readonly pk: string;
  readonly stays: Stay[] = [];
  readonly deletionsMs: number[] = [];
  #present = new Map<string, Stay>();
  readonly #heartbeats = new Map<string, Heartbeat>();

  constructor(pk: string) {
    this.pk = pk;
  }

  onChange(change: RowChange, clock: Clock): void {
    const nowMs = clock.monotonicMs();
    const offsetMs = clock.wallMs() - nowMs;
    if (change.pk === this.pk) {
      this.#noteRow(change, nowMs, offsetMs);
      return;
    }
    const { expiresAt } = change.after ?? {};
    if (typeof expiresAt !== 'number' || expiresAt === change.before?.expiresAt) return;
    const key = change.sk === 'session' ? change.pk.replace(/^.*?#session#/, '') : change.sk;
    this.#heartbeats.set(key, { atMs: nowMs, expiresAtMs: expiresAt - offsetMs });
  }

  /** Returns the last heartbeat of the session that an entry is bound to. */
  heartbeatOf({ session = '' }: Stay): Heartbeat {
    const key = placeInGroup(session)?.sortKey ?? session;
    return this.#heartbeats.get(key) ?? { atMs: 0, expiresAtMs: 0 };
  }

  #noteRow(change: RowChange, nowMs: number, offsetMs: number): void {
    const row = change.attributes && rowOf(change.attributes);
    const before = this.#present;
    this.#present = new Map();
    const keep = (attribute: string, id: string, { token, guess }: Partial<Holder> = {}): Stay => {
      const key = `${attribute} ${token}`;
      const open = {
        toMs: Infinity,
        untilMs: Infinity,
        oustedAtMs: Infinity,
        forcedAtMs: Infinity,
      };
      const isGuess = guess !== undefined;
      const stay = before.get(key) ?? { ...open, id, attribute, token, isGuess, fromMs: nowMs };
      if (!before.delete(key)) this.stays.push(stay);
      this.#present.set(key, stay);
      return stay;
    };
    for (const { id, units } of row?.queue ?? []) keep(`wait:${units}:${id}`, id);
    for (const holder of row?.holders ?? []) {
      const id = originalId(holder.id);
      const stay = keep(`held:${id}`, id, holder);
      stay.untilMs = holder.until - offsetMs;
      stay.session = holder.session;
      if (id !== holder.id) stay.oustedAtMs = Math.min(stay.oustedAtMs, nowMs);
    }
    const isRevocation = `${change.before?.revoked}` !== `${row?.revoked}`;
    if (row === undefined) this.deletionsMs.push(nowMs);
    for (const stay of before.values()) {
      stay.toMs = nowMs;
      if (row === undefined || isRevocation) stay.oustedAtMs = Math.min(stay.oustedAtMs, nowMs);
      if (row === undefined) stay.forcedAtMs = Math.min(stay.forcedAtMs, nowMs);
    }
  }
}
