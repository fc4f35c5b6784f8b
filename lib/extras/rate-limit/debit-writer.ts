import type { Reply, TableClient } from '../../core/request/client.ts';
import type { WriteStatement } from '../../core/table/engine.ts';
import { type Instant, instantOf } from '../../core/util/clock.ts';
import type { HeadStart } from './head-start.ts';
import type { KnownRow } from './known-row.ts';
import { type BucketRow, bucketRowOf } from './rows.ts';

interface DatedReply {
  readonly reply: Reply<BucketRow>;
  readonly asked: Instant;
}

/** Shared by all keys of one rate limit. */
export interface LateReplies {
  areUsed: boolean;
}

/**
 * Sends the writes of one call that wants units. On a slow table, the late success of a write that
 * has timed out can answer the call before the retry does.
 *
 * The retry is then still under way, and takes the units again if the next call overtakes it. So a
 * rate limit uses late replies only after one of its own calls has run out of time on a slow table,
 * and gives the retry a {@link HeadStart}.
 */
export class DebitWriter {
  readonly #client: TableClient;
  readonly #known: KnownRow;
  readonly #lateReplies: LateReplies;
  readonly #headStart: HeadStart;
  #writes = 0;
  #hasSucceededLate = false;
  /** Resolves if an earlier write, whose outcome is unknown, succeeds late. */
  #lateSuccess: Promise<DatedReply> | undefined;

  constructor(
    client: TableClient,
    known: KnownRow,
    lateReplies: LateReplies,
    headStart: HeadStart,
  ) {
    this.#client = client;
    this.#known = known;
    this.#lateReplies = lateReplies;
    this.#headStart = headStart;
  }

  async write(statement: WriteStatement): Promise<Reply<BucketRow>> {
    const asked = instantOf(this.#client.clock);
    let succeedLate = (_: DatedReply) => {};
    const onLate = (reply: Reply<BucketRow>) => {
      if (reply.kind !== 'applied') return;
      this.#hasSucceededLate = true;
      if (this.#lateReplies.areUsed) succeedLate({ reply, asked });
    };
    this.#writes += 1;
    const own = this.#client
      .write(statement, bucketRowOf, { onLate })
      .then((reply) => ({ reply, asked }));
    const first = await (this.#lateSuccess ? Promise.race([own, this.#lateSuccess]) : own);
    const { reply } = first;
    if ('failure' in reply) {
      // Let the retry wait for a late success of this write, too. If several writes in a row have
      // an unknown outcome, only the first is awaited.
      if (reply.kind === 'unknown')
        this.#lateSuccess ??= new Promise((resolve) => (succeedLate = resolve));
      return reply;
    }
    this.#lateSuccess = undefined;
    const isLateSuccess = first.asked !== asked;
    if (isLateSuccess) this.#headStart.give({ writeSent: first.asked, retrySent: asked });
    this.#known.learn(reply.row, first.asked);
    // A first write that is answered within the usual timeout shows that the slow period is over.
    if (this.#writes === 1 && this.#client.timeout.addedMs === 0) this.#lateReplies.areUsed = false;
    return reply;
  }

  /** @param signal the call's signal, which has aborted if the call has run out of time */
  end(signal: AbortSignal): void {
    const wasSlow = this.#hasSucceededLate || this.#client.timeout.addedMs > 0;
    if (wasSlow && signal.aborted) this.#lateReplies.areUsed = true;
  }
}
