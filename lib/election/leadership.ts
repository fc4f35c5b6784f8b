import { liveWaiters } from '../hold/decide.ts';
import type { ReleaseResult } from '../hold/grant.ts';
import { Hold, type HoldParts } from '../hold/hold.ts';
import { labelOf } from '../hold/rows.ts';
import { checkName, checkValue } from '../runtime/options.ts';
import { retryInTurn } from '../runtime/retry-turns.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { Value, ValueInput } from '../table/value.ts';

/** Result of transferring a leadership. */
export type TransferResult =
  | ReleaseResult
  /** No candidate with that label is waiting. This leadership continues. */
  | { readonly outcome: 'not-a-candidate' };

/** One term as the leader. */
export class Leadership extends Hold {
  readonly #runtime: Runtime;

  /** @internal */
  constructor(parts: HoldParts, runtime: Runtime) {
    super(parts);
    this.#runtime = runtime;
  }

  /** Number of the term, which is also the fencing token. Larger than every earlier term. */
  get term(): number {
    return this.token;
  }

  /** Value published to observers. */
  get value(): Value {
    return (this.grant.entry.value ?? null) as Value;
  }

  /**
   * Publishes a new value within the same term. Costs one consistent read and one write unit.
   *
   * @throws `hold-ended`, `invalid-argument`, or `store-unavailable` if the table does not respond
   *   for 5 seconds. The leadership then continues, and observers may see either value.
   */
  async proclaim<Given = Value>(value: ValueInput<Given>): Promise<void> {
    checkValue(value);
    this.throwIfEnded();
    const { overdue } = this.#runtime;
    await retryInTurn(this.#runtime, this.name, overdue, () => this.grant.proclaim(value));
    this.throwIfEnded();
  }

  /** Ends the leadership. The same as {@link release}. */
  resign(): Promise<ReleaseResult> {
    return this.release();
  }

  /**
   * Ends the leadership in favor of a certain candidate, regardless of its place in the queue. The
   * signal aborts before the request is sent. Costs two consistent reads and one write unit.
   *
   * @param candidate label of the candidate's process, as listed by `Election.explain`
   * @throws `hold-ended`, `invalid-argument`, or `store-unavailable` if the table does not respond
   *   for 5 seconds. The leadership then continues.
   */
  async transferTo(candidate: string): Promise<TransferResult> {
    checkName(candidate);
    this.throwIfEnded();
    const row = await this.grant.row.load();
    const waiters = row && liveWaiters(row, undefined, this.grant.row.known.time);
    // A process that was restarted is queued behind its dead predecessor with the same label.
    const successor = waiters?.findLast(({ id }) => labelOf(id) === candidate);
    if (successor === undefined) return { outcome: 'not-a-candidate' };
    this.grant.successor = successor.id;
    return this.release();
  }

  /**
   * Never passed on within the process: observers identify a leader by its term, so each needs a
   * grant of its own.
   *
   * @internal
   */
  override get next(): undefined {
    return undefined;
  }
}
