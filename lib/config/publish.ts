import type { JoiningStep } from '../table/joining.ts';
import type { RetryLoop } from '../table/retry-loop.ts';
import { HoldfastError } from '../util/errors.ts';
import type { Chain } from './chain.ts';
import { isUnderWay, standing } from './rollout.ts';
import {
  addressOf,
  type Head,
  headOf,
  moveHead,
  type Rollout,
  type Version,
  writeVersion,
} from './rows.ts';

/** Result of publishing. */
export interface Publication {
  /** Number of the new version. */
  readonly version: number;
}

/** The parts of the next version that its publisher chooses. */
export interface Draft extends Pick<Version, 'document' | 'by' | 'note' | 'repeats'> {
  readonly expectedVersion?: number | undefined;
  readonly rollout?: Pick<Rollout, 'steps' | 'abortOnReject'> | undefined;
  readonly supersede: boolean;
}

/**
 * Thrown with code `config-conflict` when another version than the expected one is the newest.
 * Nothing was published.
 */
export class ConfigConflictError extends HoldfastError {
  /** Version that the caller expected. */
  readonly expectedVersion: number;
  /** The newest version. */
  readonly version: number;

  /** @internal */
  constructor(name: string, expectedVersion: number, version: number) {
    const message =
      `config '${name}': expected version ${expectedVersion}, found ${version}; ` +
      'read the document again, or use update()';
    super('config-conflict', message);
    this.expectedVersion = expectedVersion;
    this.version = version;
  }
}

/** Backoff after losing a race to another publisher. */
const BACKOFF = { firstMs: 40, longestMs: 1_000 };
/** Publishing reuses a head that was read this recently. */
const HEAD_AGE_MAX_MS = 60_000;
/**
 * Old versions are removed with every tenth version, so that publishing rarely pays for a query.
 */
const COMPACT_EVERY = 10;

/**
 * Publishes the draft as the next version. That takes two writes if the head is known and no other
 * process publishes. Returns only when the chain proves that the version was published.
 *
 * @param keep number of versions to keep
 */
export function publish(chain: Chain, draft: Draft, keep: number): Promise<Publication> {
  return chain.inTurn(async () => {
    let head = await knownHead(chain);
    const races = chain.table.loop();
    while (true) {
      if (objectionTo(chain, draft, head) !== undefined) {
        // The remembered head may be outdated, so check again before refusing the draft.
        head = await chain.freshHead();
        const objection = objectionTo(chain, draft, head);
        if (objection !== undefined) throw objection;
      }
      const next = successorOf(chain, draft, head);
      await chain.write(next.version);
      head = await chain.moveHead(head, next.head);
      if (await isPublished(chain, next.version, head)) {
        await compactNowAndThen(chain, head, keep);
        return { version: next.version.version };
      }
      // Compaction would remove the row too, but until then every query of the history reads it.
      await chain.remove(next.version);
      if (draft.expectedVersion !== undefined) continue;
      await pauseAfterRace(chain, races);
      head = await chain.freshHead();
    }
  });
}

/** Publishes as part of a user's transaction, which does the retries. */
export function publicationOf(chain: Chain, draft: Draft, keep: number): JoiningStep<number> {
  const { address, runtime } = chain;
  return {
    address,
    plan(row) {
      const seen = headOf(row);
      const objection = objectionTo(chain, draft, seen);
      if (objection !== undefined) throw objection;
      const { version, head } = successorOf(chain, draft, seen);
      const sentMs = runtime.client.clock.monotonicMs();
      const move = moveHead(address, seen, head);
      return {
        value: version.version,
        statement: move,
        also: { address: addressOf(address, version), statement: writeVersion(address, version) },
        announce: () => {
          chain.learn(move.item, sentMs);
          return compactNowAndThen(chain, headOf(move.item), keep);
        },
      };
    },
  };
}

/** Waits after losing a race to another publisher. Throws at the deadline of the invocation. */
export async function pauseAfterRace({ title }: Chain, races: RetryLoop): Promise<void> {
  if (await races.pause(BACKOFF)) return;
  const message = `${title}: other publishers kept coming first, and nothing was published`;
  throw new HoldfastError('store-unavailable', message);
}

async function knownHead(chain: Chain): Promise<Head> {
  const { poller, runtime } = chain;
  const sight = await poller.recent(HEAD_AGE_MAX_MS);
  // A rollout also needs the table's time. If that is unknown, another read tells it.
  const isUsable = sight.kind === 'head' && runtime.client.time.known() !== undefined;
  return isUsable ? sight.state.head : chain.freshHead();
}

/** The reason why the draft can't follow this head, if there is one. */
function objectionTo(chain: Chain, draft: Draft, head: Head): HoldfastError | undefined {
  const { name, title, runtime } = chain;
  const { expectedVersion, supersede, rollout } = draft;
  const { version } = standing(head);
  if (expectedVersion !== undefined && expectedVersion !== version) {
    return new ConfigConflictError(name, expectedVersion, version);
  }
  const now = runtime.client.time.known();
  if (!supersede && isUnderWay(head.rollout, now?.earliest)) {
    const message =
      `${title}: the rollout of version ${head.version} is ${head.rollout?.state}; ` +
      'finish or abort it first, or publish with `supersede: true`';
    return new HoldfastError('rollout-active', message);
  }
  return rollout !== undefined && now === undefined ? clockUnknown(chain) : undefined;
}

export function clockUnknown({ title }: Chain): HoldfastError {
  const message = `${title}: the table's time is unknown: its responses have no Date header`;
  return new HoldfastError('clock-unknown', message);
}

/** Makes the version that follows `head`, and the head that points at it. */
function successorOf({ runtime }: Chain, draft: Draft, head: Head) {
  const { client } = runtime;
  const { random, time } = client;
  const { document, by, note, repeats, rollout } = draft;
  const ref = { version: head.version + 1, id: random.id() };
  const publishedAt = client.time.latest();
  const isSuperseding = isUnderWay(head.rollout, time.known()?.earliest);
  const from = (isSuperseding && head.rollout?.from) || standing(head);
  const replaces = from.id === head.id ? undefined : from;
  const version: Version = {
    ...ref,
    parent: head.id,
    document,
    publishedAt,
    by,
    note,
    repeats,
    replaces,
  };
  if (rollout === undefined) return { version, head: ref };
  const start = { from, startedAt: publishedAt, state: 'running', pausedMs: 0 } as const;
  return { version, head: { ...ref, rollout: { ...rollout, ...start } } };
}

/**
 * Finds out if a version was published. The response to the write doesn't tell if an earlier copy
 * of it got lost, but the chain does.
 *
 * @param head read after the write's response
 * @throws `outcome-unknown` if so many versions followed that this one may have been compacted
 */
async function isPublished(chain: Chain, version: Version, head: Head): Promise<boolean> {
  if (head.version <= version.version) return head.id === version.id;
  const published = await chain.find(version.version, head);
  if (published !== undefined) return published.id === version.id;
  const message =
    `${chain.title}: version ${version.version} may or may not have been published, ` +
    'and has been removed from the history since';
  throw new HoldfastError('outcome-unknown', message);
}

async function compactNowAndThen(chain: Chain, head: Head, keep: number): Promise<void> {
  if (head.version % COMPACT_EVERY !== 0) return;
  const { renews } = chain.runtime;
  const work = chain.compact(head, keep).catch(() => undefined);
  chain.runtime.track(work);
  // AWS Lambda would freeze background work after the invocation.
  if (!renews) await work;
}
