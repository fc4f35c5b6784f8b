import { awaitBriefly, Cleanup } from '../hold/cleanup.ts';
import type { Grant, Granted, ReleaseResult } from '../hold/grant.ts';
import type { HeldRow, Proposal } from '../hold/held-row.ts';
import type { Hold, SharedHold } from '../hold/hold.ts';
import { Holdable, type LeaseOptions } from '../hold/holdable.ts';
import { holdsOf } from '../hold/holds.ts';
import { LOSSES } from '../hold/lifecycle.ts';
import type { LocalQueue } from '../hold/local-queue.ts';
import { labelOf, proposeToken, type Row, release } from '../hold/rows.ts';
import { originalId } from '../hold/tombstone.ts';
import type { HoldfastInstance } from '../runtime/runtime.ts';
import { runtimeOf } from '../runtime/runtime.ts';
import type { UpdateStatement } from '../table/statement.ts';
import { HoldEndedError, HoldfastError, InvalidArgumentError } from '../util/errors.ts';
import { checkKnown, checkNumber } from '../util/option-checks.ts';
import { adopterId, cancelAmendment, findAdopter, restoreExport } from './export-rows.ts';
import {
  type Exported,
  type ExportedHold,
  type ExportedPermits,
  type ExportedSlot,
  exportedOf,
  termsOf,
} from './exported.ts';
import { hasFullLease } from './full-lease.ts';
import type { Slot } from './slots.ts';

/** Options for exporting a hold. */
export interface ExportOptions {
  /** Time to adopt the hold, in whole milliseconds from 3,000 to 24 hours. @default 60000 */
  readonly leaseMs?: number | undefined;
}

/** Options for adopting a hold. */
export interface AdoptOptions extends LeaseOptions {
  /**
   * For steps that may be retried. When this hold is released or its process dies, the export stays
   * reserved and can be adopted again, until {@link releaseExport} or the end of its `leaseMs`.
   * @default false
   */
  readonly repeatable?: boolean | undefined;
}

/** On a network that is always slow, further attempts at a full lease would gain nothing. */
const RETAKES_MAX = 2;
const DAY_MS = 24 * 60 * 60 * 1_000;

/** Exports a slot, in the same way as the hold of a lock. */
export function exportHold(hold: Slot, options?: ExportOptions): Promise<ExportedSlot>;
/** Exports permits of a semaphore, in the same way as the hold of a lock. */
export function exportHold(
  hold: SharedHold & { readonly fence?: never },
  options?: ExportOptions,
): Promise<ExportedPermits>;
/**
 * Exports a hold as plain JSON. Another process, or a later step of this one, continues it with
 * {@link adopt} or ends it with {@link releaseExport}. This process no longer has it, and no one
 * else can acquire it for `leaseMs`. Costs one read and one write unit.
 *
 * @throws `hold-ended`, `invalid-argument` if it is not a lock, permits or a slot, or
 *   `store-unavailable` if the table does not respond for 5 seconds. Release the hold in that case.
 *
 * @example
 * ```ts
 * const exported = await exportHold(hold, { leaseMs: 60_000 });
 * return { lock: exported }; // output of a workflow step, or body of a message
 * ```
 */
export function exportHold(hold: Hold, options?: ExportOptions): Promise<ExportedHold>;
export async function exportHold(hold: SharedHold, options: ExportOptions = {}): Promise<Exported> {
  checkKnown(options, ['leaseMs']);
  const { leaseMs = 60_000 } = options;
  checkNumber('leaseMs', leaseMs, 3_000, DAY_MS, true);
  if (hold?.grant === undefined) throw new InvalidArgumentError('hold', 'a single hold', hold);
  hold.throwIfEnded();
  const { row } = hold.grant;
  // Uses a new id, because a late `bind` must not tie it to this process's session.
  const exported = exportedOf(hold, row.client.newId());
  const work = replaceByExport(hold, exported.id, leaseMs);
  row.track(work);
  await work;
  return exported;
}

async function replaceByExport(hold: SharedHold, id: string, leaseMs: number): Promise<void> {
  const { grant } = hold;
  const { row } = grant;
  /** Revision that the last write was conditional on. */
  let sentAt: number | undefined;
  try {
    const seen = await row.amend(({ holders, revision }) => {
      const own = holders.find((holder) => holder.id === grant.id);
      if (own === undefined || own.isEnding) return undefined;
      if (sentAt === undefined) {
        if (hold.ended !== undefined) return undefined;
        // The write may shorten the lease without a response to say so, so the hold ends before it.
        hold.spend();
      }
      sentAt = revision;
      const { units, token } = own;
      const until = row.client.time.latest() + leaseMs;
      return {
        event: 'exported',
        gone: [own.id],
        hold: { id, units, token, until, isFinal: true },
      };
    });
    if (seen?.holders.some((holder) => holder.id === id)) return grant.handedOn();
    grant.verify(seen);
    if (sentAt === undefined) hold.throwIfEnded();
    const { reason, detail } = grant.loss ?? LOSSES.gone;
    throw new HoldEndedError(hold.name, hold.token, reason, detail);
  } catch (error) {
    if (sentAt === undefined) throw error;
    const released = withdrawExport(grant, id, sentAt, leaseMs);
    row.track(released);
    hold.conversionFailed(released);
    throw error;
  }
}

/** After a failed export, the row may have either entry. The caller can release neither. */
async function withdrawExport(
  grant: Grant,
  id: string,
  sentAt: number,
  leaseMs: number,
): Promise<ReleaseResult> {
  const { row } = grant;
  const endMs = row.client.clock.monotonicMs() + leaseMs;
  const removals = Promise.all([grant.release(), undo(row, [{ id, sentAt, endMs }])]);
  const [own, isUndone] = (await awaitBriefly(row.client, removals, true)) ?? [];
  return own !== undefined && isUndone ? own : { outcome: 'unknown', failure: row.failure };
}

/** An entry that a failed export or adoption may have written, or may still write. */
interface Attempt {
  readonly id: string;
  /** Revision that the write is conditional on. */
  readonly sentAt: number;
  /** Monotonic time at which the entry would expire by itself. */
  readonly endMs: number;
  /** Replaces the plain release. */
  readonly restore?: () => UpdateStatement;
}

/** Cancels the attempts, and removes the entry if one was applied. Returns true if that is sure. */
async function undo(row: HeldRow, attempts: readonly Attempt[]): Promise<boolean> {
  const last = attempts.at(-1);
  if (last === undefined) return true;
  const cleanup = new Cleanup(row);
  // Earlier attempts depend on the same revision, or on one that is gone.
  const reply = await cleanup.cancel(cancelAmendment(row.address, last.sentAt));
  const mayExist = ({ id }: Attempt) =>
    'failure' in reply || reply.row?.holders.some((holder) => originalId(holder.id) === id);
  const removals = attempts.filter(mayExist).map(({ id, endMs, restore }) => {
    return cleanup.release(id, () => row.client.clock.monotonicMs() < endMs, restore);
  });
  return [reply, ...(await Promise.all(removals))].every((each) => !('failure' in each));
}

/** The hold that {@link adopt} returns for each kind of export. */
export type Adopted<From extends Exported> = [From] extends [ExportedHold]
  ? Hold
  : [From] extends [ExportedSlot]
    ? Slot
    : SharedHold;

/**
 * Continues an exported hold, without a moment in which another process could acquire it. The token
 * is larger than those of the exporter and of earlier adopters, whose fenced writes are then
 * refused. Costs one read and one write unit.
 *
 * @throws
 * - `export-stale` if the export was adopted without `repeatable`, released, or has expired
 * - `export-busy` if `repeatable` is set, and the hold of the previous adopter is not over yet
 * - `invalid-argument`, and the errors of `Lock.tryAcquire`
 *
 * @example
 * ```ts
 * await using hold = await adopt(holdfast, event.lock);
 * ```
 */
export async function adopt<From extends Exported = ExportedHold>(
  holdfast: HoldfastInstance,
  exported: From,
  options: AdoptOptions = {},
): Promise<Adopted<From>> {
  checkKnown(options, ['leaseMs', 'repeatable']);
  const { repeatable = false, ...lease } = options;
  if (typeof repeatable !== 'boolean') {
    throw new InvalidArgumentError('repeatable', 'true or false', repeatable);
  }
  const terms = termsOf(exported);
  const holds = holdsOf(runtimeOf(holdfast));
  const { closing } = holds.runtime;
  closing.throwIfAborted();
  const queue = new Holdable(holds, terms).queue(lease);
  const work = takeOrRestore(queue, exported.id, repeatable, closing);
  holds.runtime.track(work);
  return (await work) as Adopted<From>;
}

/** A write that adopts an export. */
type Adoption = Granted & Proposal & Attempt;

/** Takes an export. If that fails, undoes any write in the background, so that a retry finds it. */
async function takeOrRestore(
  queue: LocalQueue,
  exportId: string,
  isRepeatable: boolean,
  closing: AbortSignal,
): Promise<Hold> {
  const { row } = queue;
  const sent: Adoption[] = [];
  try {
    const granted = await takeExport(queue, exportId, isRepeatable, sent);
    closing.throwIfAborted();
    const hold = queue.receive(granted);
    // Marks the grant, so that its release does not pass it on to another caller in this process.
    if (isRepeatable) hold.check();
    return hold;
  } catch (error) {
    row.track(awaitBriefly(row.client, undo(row, sent)));
    throw error;
  }
}

/**
 * Replaces an export's entry, or that of its dead adopter, with one of this process.
 *
 * @param sent collects the writes. Of several without a response, any one may have been applied.
 */
async function takeExport(
  { row, request }: LocalQueue,
  exportId: string,
  isRepeatable: boolean,
  sent: Adoption[],
): Promise<Granted> {
  let retakes = 0;
  for (let from: string | undefined = exportId; from !== undefined; ) {
    const seen = await row.amend((before) => {
      const held = before.holders.find((holder) => holder.id === from);
      if (held?.units !== request.units) return undefined;
      const proposal = row.propose(request);
      const token = proposeToken(row.client.time.latest(), before);
      const entry = { ...proposal.entry, token };
      const ownId = row.client.newId();
      const id = isRepeatable ? adopterId(ownId, exportId, entry.until) : ownId;
      const until = isRepeatable ? Math.max(held.until, entry.until) : entry.until;
      // `releaseExport` can't see a plain adopter, so undoing one must not prolong the entry.
      const restored = { ...held, token, until: Math.min(held.until, until) };
      const restore = () => restoreExport(row.address, id, exportId, restored);
      const releasing = isRepeatable ? restore : undefined;
      const claim = { ...request, id };
      const endMs = proposal.deadline.monotonicMs;
      const attempt = { id, sentAt: before.revision, endMs, restore };
      sent.push({ ...proposal, ...attempt, kind: 'granted', claim, entry, releasing });
      return { event: 'adopted', gone: [held.id], hold: { ...entry, id, until } };
    });
    const granted = sent.find(({ claim }) => seen?.holders.some(({ id }) => id === claim.id));
    if (granted !== undefined) {
      if (hasFullLease(granted, request.leaseMs, row.client)) return granted;
      if (retakes === RETAKES_MAX) return granted;
      retakes += 1;
    }
    // If a late response has cost much of the lease, adopts again from our own entry.
    const next =
      granted?.claim.id ?? (isRepeatable ? await findUnused(row, seen, exportId) : undefined);
    from = next === from ? undefined : next;
  }
  const message = 'the exported hold was already adopted or released, or has expired';
  throw new HoldfastError('export-stale', `${row.name}: ${message}`);
}

/**
 * Releases an exported hold without adopting it. Safe to repeat: it has no effect if the export was
 * already released, has expired, or was adopted without `repeatable`. Costs one write unit.
 *
 * @throws `export-busy` while the hold of a `repeatable` adopter lasts, which is up to a lease
 *   after its crash; `invalid-argument`, and the errors of `Lock.tryAcquire`
 *
 * @example
 * ```ts
 * await releaseExport(holdfast, event.permit);
 * ```
 */
export async function releaseExport(holdfast: HoldfastInstance, exported: Exported): Promise<void> {
  const runtime = runtimeOf(holdfast);
  const row = holdsOf(runtime).row(termsOf(exported));
  const table = runtime.retrying(row.name);
  for (let id: string | undefined = exported.id; id !== undefined; ) {
    const statement = release(row.address, id, row.client.time.latest());
    const reply = await table.send(() => row.write(statement));
    id = await findUnused(row, reply.row, exported.id);
  }
}

/**
 * Returns the id of the entry that has an export's units while no adopter uses them.
 *
 * @throws `export-busy`
 */
async function findUnused(
  held: HeldRow,
  row: Row | undefined,
  exportId: string,
): Promise<string | undefined> {
  if (row?.holders.some(({ id }) => id === exportId)) return exportId;
  const adopter = row && findAdopter(row, exportId);
  if (row === undefined || adopter === undefined) return undefined;
  const { holder, until } = adopter;
  const [dead] = await held.findDead({ ...row, holders: [{ ...holder, until }] });
  if (dead === undefined) {
    const message = `${labelOf(holder.id)} has adopted the export; retry when its hold is over`;
    throw new HoldfastError('export-busy', `${held.name}: ${message}`);
  }
  // The row may be old, and the adopter may have bound its entry in time. It can't any longer.
  const latest = await held.load();
  const isSame = latest?.holders.some(
    ({ id, session }) => id === dead && session === holder.session,
  );
  return isSame ? dead : findUnused(held, latest, exportId);
}
