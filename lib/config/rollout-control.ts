import { HoldfastError } from '../util/errors.ts';
import { checkKnown } from '../util/option-checks.ts';
import type { Chain } from './chain.ts';
import { POLL_MS_MAX } from './options.ts';
import { ConfigConflictError, clockUnknown } from './publish.ts';
import { isUnderWay, type RolloutOrder, rolloutAfter } from './rollout.ts';

/** Options of a change to a rollout. */
export interface RolloutControlOptions {
  /**
   * Number of the version whose rollout is meant. If another one is the newest by now, nothing
   * changes and a {@link ConfigConflictError} is thrown. @default any version
   */
  readonly expectedVersion?: number | undefined;
}

/** State of a rollout after a change. */
export interface RolloutChange {
  /** `finished` if every process is to run the new version, or one that superseded it. */
  readonly state: 'running' | 'paused' | 'aborted' | 'finished';
  /** Number of the old version. */
  readonly from: number;
  /** Number of the new version. */
  readonly to: number;
}

/** Conditions that a rollout must meet to be changed. */
interface Target {
  readonly id?: string;
  readonly version?: number | undefined;
  readonly graceMs?: number;
}

/**
 * Controls the staged rollout of a document's newest version. Get it from {@link Config.rollout}.
 *
 * Each method costs one read and one write, or only the read if nothing has to change. Processes
 * follow with their next poll. All methods throw `rollout-missing` if the newest version has no
 * rollout, `clock-unknown` if the table's time is unknown, and the table's errors.
 *
 * @example
 * ```ts
 * const steps = [1, 10, 50].map((percent) => ({ percent, forMs: 60_000 }));
 * await limits.publish(next, { rollout: { steps } });
 * await limits.rollout.abort();
 * ```
 */
export class RolloutControl {
  readonly #chain: Chain;

  /** @internal */
  constructor(chain: Chain) {
    this.#chain = chain;
  }

  /** Pauses the rollout: no more processes switch, and none go back. */
  pause(options: RolloutControlOptions = {}): Promise<RolloutChange> {
    return this.#steer('pause', options);
  }

  /** Continues a paused rollout where it stopped. */
  resume(options: RolloutControlOptions = {}): Promise<RolloutChange> {
    return this.#steer('resume', options);
  }

  /** Returns all processes to the old version. Possible until another version is published. */
  abort(options: RolloutControlOptions = {}): Promise<RolloutChange> {
    return this.#steer('abort', options);
  }

  /** Skips the remaining steps: all processes switch to the new version. */
  finish(options: RolloutControlOptions = {}): Promise<RolloutChange> {
    return this.#steer('finish', options);
  }

  /**
   * Aborts the rollout of the version with this id if it has `abortOnReject`. Ignores rejections
   * long after the last step: an old release that starts weeks later must not undo the change.
   *
   * @internal
   */
  async abortRejected(id: string): Promise<void> {
    const { poller, runtime } = this.#chain;
    const time = runtime.client.time.known();
    const { id: newest, rollout } = poller.state?.head ?? {};
    if (newest !== id || !rollout?.abortOnReject || time === undefined) return;
    if (isUnderWay(rollout, time.earliest - POLL_MS_MAX)) await this.#change('abort', { id });
  }

  /**
   * Aborts the rollout if it is under way, or its last step ended less than `graceMs` ago.
   * Otherwise throws `rollout-missing`.
   *
   * @internal
   */
  abortRecent(graceMs: number): Promise<RolloutChange> {
    return this.#change('abort', { graceMs });
  }

  #steer(order: RolloutOrder, options: RolloutControlOptions): Promise<RolloutChange> {
    checkKnown(options, ['expectedVersion']);
    return this.#change(order, { version: options.expectedVersion });
  }

  async #change(order: RolloutOrder, { id, version, graceMs }: Target): Promise<RolloutChange> {
    const chain = this.#chain;
    const first = await chain.freshHead();
    if (version !== undefined && version !== first.version) {
      throw new ConfigConflictError(chain.name, version, first.version);
    }
    if (first.rollout === undefined || (id !== undefined && id !== first.id)) {
      throw new HoldfastError(
        'rollout-missing',
        `${chain.title}: version ${first.version} has no rollout`,
      );
    }
    const now = chain.runtime.client.time.known();
    if (now === undefined) throw clockUnknown(chain);
    if (graceMs !== undefined && !isUnderWay(first.rollout, now.earliest - graceMs)) {
      throw new HoldfastError('rollout-missing', `${chain.title}: the rollout is over`);
    }
    let head = first;
    // If another version is published meanwhile, this rollout is over.
    while (head.id === first.id && head.rollout !== undefined) {
      const rollout = rolloutAfter(head.rollout, order, Math.floor(now.latest));
      if (rollout === head.rollout) break;
      const changed = { by: chain.runtime.client.label, revision: head.revision + 1 };
      const next = rollout ? { rollout: { ...rollout, changed } } : { finishedBy: changed.by };
      head = await chain.moveHead(head, { version: head.version, id: head.id, ...next });
    }
    const state = (head.id === first.id && head.rollout?.state) || 'finished';
    return { state, from: first.rollout.from.version, to: first.version };
  }
}
