import type { Runtime } from '../runtime/runtime.ts';
import { errorOf } from '../table/failure.ts';
import { OUTAGE_MAX_MS } from '../table/retry-loop.ts';
import type { Instant } from '../table/table-clock.ts';
import { instantOf } from '../table/table-clock.ts';
import { onAbort } from '../util/abort.ts';
import { isHoldfastError } from '../util/errors.ts';
import { HINTED_FACTOR } from '../watch/decide.ts';
import { ageOf, beforeDeadline, OUT_OF_TIME } from '../watch/freshness.ts';
import { type PollResult, SHARED_POLLS } from '../watch/head-poller.ts';
import { SharedPoll } from '../watch/shared-poll.ts';
import { type GroupPace, type Known, type LeaseCheck, MemberList } from './member-list.ts';
import type { GroupHead } from './rows.ts';
import { GroupStore } from './store.ts';
import { Sweeper } from './sweeper.ts';
import { eventsBetween, type GroupEvent, type GroupView } from './view.ts';

/** A view is stale if the table has not responded for this many polls. */
const POLLS_UNTIL_STALE = 3;
/**
 * Without a failure, a view is not stale this early: with quick polls, one read may take longer.
 */
const STALE_MIN_MS = 3_000;

/** This process's knowledge of a group. All its followers and watchers share it. */
export class Roster {
  readonly store: GroupStore;
  readonly sweeper: Sweeper;
  readonly #pace: GroupPace;
  readonly #list: MemberList;
  /** When the table last confirmed the members, on the local clocks and on its own. */
  #confirmed: (Instant & { readonly tableMs: number | undefined }) | undefined;
  /** Last moment at which this process saw an outage, which may have cut off all members too. */
  #outage: Instant | undefined;
  /** True if the last read of the head or the members had no response. */
  #isFailing = false;
  #followers = 0;
  #waiting: (() => void)[] = [];

  constructor(store: GroupStore, pace: GroupPace) {
    this.store = store;
    this.#pace = pace;
    this.#list = new MemberList(store, pace);
    this.sweeper = new Sweeper(store, this.#list, pace.sweepMs);
  }

  /** The members, or `undefined` if they were never read. */
  get known(): Known | undefined {
    return this.#list.known;
  }

  get view(): GroupView | undefined {
    const { runtime, poller } = this.store;
    if (this.known === undefined) return undefined;
    const { revision, members } = this.known;
    const failingMs = POLLS_UNTIL_STALE * this.#pace.pollMs;
    const quietMs = Math.max(STALE_MIN_MS, failingMs * (poller.isHinted ? HINTED_FACTOR : 1));
    const stale =
      ageOf(runtime.client.clock, this.#confirmed) >= (this.#isFailing ? failingMs : quietMs);
    return Object.freeze({ revision, asOf: this.#confirmed?.tableMs, stale, members });
  }

  /**
   * Reads the group. If this process does not follow it, possibly no process does, so this also
   * searches for dead members.
   *
   * @throws HoldfastError
   */
  async read(): Promise<GroupView> {
    const { poller, title, runtime } = this.store;
    const isUnattended = this.#followers === 0;
    try {
      await this.store.table.send(() => poller.fresh());
    } catch (error) {
      this.#noteOutage();
      throw error;
    }
    if (isUnattended) await this.#sweepInPassing();
    const view = await beforeDeadline(
      runtime,
      this.#catchUp(isUnattended).then(() => this.view),
    );
    if (view === undefined) throw errorOf(title, OUT_OF_TIME);
    return view;
  }

  /** A read needs no write: it goes on if the sweep fails, or takes 5 s or half the time left. */
  async #sweepInPassing(): Promise<void> {
    const { invocations } = this.store.runtime.client;
    const sweep = this.sweeper.sweepIfDue().catch((error: unknown) => {
      if (isHoldfastError(error, 'store-unavailable')) this.#noteOutage();
    });
    this.store.runtime.track(sweep);
    const waitMs = invocations.limitMs(2 * OUTAGE_MAX_MS.try) / 2;
    const stop = invocations.deadline(waitMs, () => new Error('the sweep is slow'));
    await unlessAborted(sweep, [stop.signal]).finally(stop.dispose);
  }

  /** Polls and takes part in the sweeps until the returned function is called. */
  follow(keepsProcessAlive = false): () => void {
    const { poller } = this.store;
    const options = { pollMs: this.#pace.pollMs, keepsProcessAlive };
    const stop = poller.follow(options, (result) => void this.#take(result));
    this.#followers += 1;
    if (this.#followers === 1) this.sweeper.start();
    this.#sharePolls();
    let isOver = false;
    return () => {
      if (isOver) return;
      isOver = true;
      stop();
      this.#followers -= 1;
      if (this.#followers === 0) this.sweeper.stop();
      this.#sharePolls();
    };
  }

  /**
   * Yields the events of the group for one watcher. A slow watcher gets the difference between the
   * last members that it saw and the newest, so no events pile up.
   */
  async *events(
    signal: AbortSignal | undefined,
    cursor?: string,
  ): AsyncGenerator<GroupEvent, void, undefined> {
    const { runtime, group } = this.store;
    const signals = [signal, runtime.closing];
    let sinceMs = Number.NEGATIVE_INFINITY;
    if (this.#followers === 0) {
      // The known members may be hours old, and possibly no process removed dead ones since.
      sinceMs = runtime.client.clock.monotonicMs();
      await unlessAborted(this.read().catch(ignoreOutage), signals);
    }
    const stop = this.follow(true);
    try {
      let seen: Known | undefined;
      while (!signals.some((each) => each?.aborted === true)) {
        const { known, view } = this;
        const isUnreported =
          known !== seen && (this.#confirmed?.monotonicMs ?? sinceMs - 1) >= sinceMs;
        if (known === undefined || view === undefined || !isUnreported) {
          const nextPoll = new Promise<void>((resolve) => this.#waiting.push(resolve));
          await unlessAborted(nextPoll, signals);
          continue;
        }
        yield* eventsBetween(`${runtime.client.namespace}#${group}`, { seen, cursor }, known, view);
        seen = known;
      }
    } finally {
      stop();
    }
  }

  async #take(result: PollResult<GroupHead>): Promise<void> {
    // If the members can't be read now, the next poll tries again.
    if (result.kind === 'head') await this.#catchUp(false).catch(() => undefined);
    else if (this.#isFailing) this.#noteOutage();
    else this.#isFailing = true;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  /** Makes the members as new as the newest known head. */
  async #catchUp(isUnattended: boolean): Promise<void> {
    const { poller, runtime } = this.store;
    const { state, asOf, ageMs } = poller;
    if (state === undefined || asOf === undefined) return;
    const time = runtime.client.time.known();
    try {
      await this.#list.catchUp(state, this.#leaseCheck(state.head, isUnattended));
    } catch (error) {
      this.#noteOutage();
      throw error;
    }
    // Each date is a lower bound, and the new one may be less exact than the last.
    const lastMs = this.#confirmed?.tableMs;
    const tableMs = time ? Math.max(lastMs ?? 0, Math.floor(time.earliest - ageMs)) : lastMs;
    this.#confirmed = { tableMs, ...asOf };
    this.#isFailing = false;
    this.#sharePolls();
  }

  #leaseCheck({ heldBack, sweeps }: GroupHead, isUnattended: boolean): LeaseCheck {
    const { pollMs, sweepMs } = this.#pace;
    // An outage ends every lease. An empty view would stop all traffic, so let members rejoin
    // first.
    if (ageOf(this.store.runtime.client.clock, this.#outage) < pollMs + 2 * sweepMs) return 'never';
    const { isOverdue, isDenied } = this.sweeper;
    if (isUnattended) return isOverdue || heldBack === sweeps ? 'always' : 'if-small';
    return isOverdue && isDenied ? 'always' : 'never';
  }

  #noteOutage(): void {
    this.#isFailing = true;
    this.#outage = instantOf(this.store.runtime.client.clock);
  }

  /** Shares polls only while a large group is followed, so a small fleet pays no write for it. */
  #sharePolls(): void {
    const { runtime, group } = this.store;
    const shared = SHARED_POLLS.get(runtime) ?? new SharedPoll(runtime);
    SHARED_POLLS.set(runtime, shared);
    if (this.#followers > 0 && this.#list.isLarge) shared.largeGroups.add(group);
    else shared.largeGroups.delete(group);
  }
}

/** Waits for `work`, or until one of `signals` aborts. */
async function unlessAborted(
  work: Promise<unknown>,
  signals: readonly (AbortSignal | undefined)[],
): Promise<void> {
  let stopListening = () => {};
  const aborted = new Promise<void>((resolve) => {
    stopListening = onAbort(signals, () => resolve());
  });
  await Promise.race([work, aborted]).finally(stopListening);
}

/** A watch that starts during an outage waits for its end. Closing the instance ends it quietly. */
function ignoreOutage(error: unknown): void {
  const isOutage = isHoldfastError(error, 'store-unavailable') || isHoldfastError(error, 'closed');
  if (!isOutage) throw error;
}

const ROSTERS = new WeakMap<object, Roster>();

/**
 * Returns the roster of a group. An instance has one for each group, because a second one would
 * poll and sweep, too. It is forgotten together with its poller, when the group is idle.
 */
export function rosterOf(runtime: Runtime, group: string, pace: GroupPace): Roster {
  const store = new GroupStore(runtime, group);
  const roster = ROSTERS.get(store.poller) ?? new Roster(store, pace);
  ROSTERS.set(store.poller, roster);
  return roster;
}
