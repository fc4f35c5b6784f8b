import { Hold, type SharedHold } from '../../core/hold/hold.ts';
import { parseEviction, placeOfEviction } from '../../core/hold/row/eviction-rows.ts';
import { labelOf } from '../../core/hold/row/rows.ts';
import type { AcquireOptions, Holdable, TryAcquireResult } from '../../core/holdable/holdable.ts';
import { holdsOf } from '../../core/holdable/holds.ts';
import { checkCall } from '../../core/runtime/check-call.ts';
import { runtimeOf } from '../../core/runtime/runtime.ts';
import { InvalidArgumentError, isHoldfastError } from '../../core/util/errors.ts';
import { checkLength, type WaitOptions } from '../../core/util/option-checks.ts';
import { type Holder, holderOf } from '../../locks/deprecated.ts';
import type { Locks } from '../../locks/locks.ts';
import type { PermitOptions } from '../../locks/semaphore.ts';
import type { Holdfast } from '../holdfast.ts';

export type { PermitHolder } from '../../locks/deprecated.ts';

/** @deprecated Use `Hold`. */
export const PermitsHold = Hold;
/** @deprecated Use `SharedHold`. */
export type PermitsHold = SharedHold;
/** @deprecated Use `Locks`. */
export type LockSet = Locks;
/** @deprecated Use `WaitOptions`. */
export type MeetingWaitOptions = WaitOptions;
/** @deprecated Use `PermitOptions & AcquireOptions`. */
export type WaitingPermitOptions = PermitOptions & AcquireOptions;
/** @deprecated Use `TryAcquireResult<SharedHold>`. */
export type TryPermitResult = TryAcquireResult<SharedHold>;
/** @deprecated Use `Holdable<Made>`. */
export type LockSide<Made extends Hold> = Holdable<Made>;
/** @deprecated Use `TryAcquireResult<Made>`. */
export type TrySideResult<Made> = TryAcquireResult<Made>;

/** @deprecated Part of {@link Explanation}. */
export interface Place {
  readonly kind: 'lock' | 'election';
  readonly name: string;
}

/** @deprecated Use `HoldStatus`. */
export interface Explanation extends Place {
  readonly holder: ExplainedHolder | undefined;
  readonly queue: readonly ExplainedWaiter[];
  /** Always empty: it listed deadlocks among explicit sessions, which can't be created. */
  readonly circle: readonly never[];
}

/** @deprecated Use `HolderInfo`. */
export interface ExplainedHolder extends Omit<Holder, 'waiting'> {
  readonly session: string | undefined;
  /** Always false: a hand-over is a full grant. */
  readonly isClaiming: boolean;
}

/** @deprecated Use the labels in `HoldStatus.waiting`. */
export interface ExplainedWaiter {
  readonly label: string;
  /** Always `undefined`: waiters have no session. */
  readonly session: string | undefined;
}

/** @deprecated Use `Lock.explain` or `Election.explain`. */
export async function explain(
  holdfast: Holdfast,
  kind: Place['kind'],
  name: string,
): Promise<Explanation> {
  // A test's fake may have only the method that this call uses.
  if (holdfast?.[kind] === undefined) checkCall('explain(holdfast, kind, name)', holdfast);
  if (kind !== 'lock' && kind !== 'election') {
    throw new InvalidArgumentError('kind', "'lock' or 'election'", kind);
  }
  const status = await holdfast[kind](name).explain();
  const [first] = status.holders;
  const { waiting: _, ...fields } = holderOf(status);
  const holder = first && { ...fields, session: first.session, isClaiming: false };
  const queue = status.waiting.map((label) => ({ label, session: undefined }));
  return { kind, name, holder, queue, circle: [] };
}

/** @deprecated Options of {@link revoke}. */
export interface RevokeOptions {
  /** Does not reach the holder. */
  readonly reason?: string | undefined;
}

/** @deprecated Result of {@link revoke}. */
export interface RevokeResult {
  /** Label of the holder, or `undefined` if the lock is free. */
  readonly holder: string | undefined;
}

/**
 * Ends the hold of a lock. The holder can't decline: its signal aborts, and then the lock is free.
 * A hold that nothing renews stays, because its holder can't be told.
 *
 * @deprecated Use `Lock.end`.
 */
export async function revoke(
  holdfast: Holdfast,
  name: string,
  options: RevokeOptions = {},
): Promise<RevokeResult> {
  checkCall('revoke(holdfast, name)', holdfast, { name, options });
  if (options.reason) checkLength('reason', options.reason, 128);
  const lock = holdfast.lock(name);
  const row = await holdsOf(runtimeOf(holdfast)).row({ kind: 'lock', name }).load();
  const holder = row?.holders[0];
  if (holder === undefined) return { holder };
  if (holder.isFinal !== true || holder.session !== undefined) await lock.end(holder.id);
  return { holder: labelOf(holder.id) };
}

/** @deprecated Result of {@link revoked}. */
export interface RevokeRequest {
  /** Label of the process that ended the hold. Empty if its record can't be read yet. */
  readonly by: string;
  /** Always `undefined`. */
  readonly reason: string | undefined;
}

/**
 * Resolves when another process has ended the hold, or with `undefined` when the hold ends for
 * another reason or `signal` aborts.
 *
 * @deprecated Use `Hold.whenEnded`.
 */
export async function revoked(
  hold: Hold,
  signal?: AbortSignal,
): Promise<RevokeRequest | undefined> {
  const end = await hold.whenEnded({ signal }).catch((error: unknown) => {
    if (signal?.aborted !== true) throw error;
  });
  if (!isHoldfastError(end, 'hold-ended') || end.reason !== 'ended-by-force') return undefined;
  const { client, resource } = hold.grant.row;
  const place = placeOfEviction({ ...resource, token: hold.grant.entry.token, cause: end.reason });
  const reply = await client.read(client.addressOf(place), true, parseEviction);
  const ending = reply.kind === 'read' ? reply.row : undefined;
  return { by: ending?.by ?? '', reason: undefined };
}
