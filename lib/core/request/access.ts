import type { Failure } from '../table/engine.ts';

export type RequestKind = 'read' | 'write' | 'query';

/**
 * A single denial of a new kind of request proves nothing: a revocation may have begun just before
 * it. The next attempt then starts with a request that was allowed before, and shows the difference.
 */
const DENIALS_TO_BE_SURE = 2;

/**
 * What the table has allowed this process to do with one resource. Tells a permission that was taken
 * away, and may come back, from one that the role has never had. Reads and writes count separately,
 * because a role that may only observe an election must still be told that it can't campaign.
 */
export class Access {
  readonly #wasAllowed = { read: false, write: false, query: false };
  /** Denials of a kind that was never allowed, since the last denial of a kind that was. */
  #denialsOfNewKind = 0;

  /** True if the last denial concerns a permission that this process has had. */
  get mayReturn(): boolean {
    const { read, write } = this.#wasAllowed;
    return (read || write) && this.#denialsOfNewKind < DENIALS_TO_BE_SURE;
  }

  /** @param failure `undefined` if the table has answered the request */
  note(kind: RequestKind, failure: Failure | undefined): void {
    if (failure === undefined) {
      if (!this.#wasAllowed[kind]) this.#denialsOfNewKind = 0;
      this.#wasAllowed[kind] = true;
    } else if (failure.reason === 'access-denied' && !failure.retryable) {
      this.#denialsOfNewKind = this.#wasAllowed[kind] ? 0 : this.#denialsOfNewKind + 1;
    }
  }
}
