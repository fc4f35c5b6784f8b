/**
 * Statements for an operator's changes to a busy semaphore. Its row changes hundreds of times a
 * second, so an `amend`, which needs the row unchanged since the read, hardly ever gets through.
 * Each of these depends only on what it changes.
 */
import type { ItemAddress, WriteStatement } from '../../table/engine.ts';
import { updateOf, updateText } from '../../table/statement.ts';
import { HELD, type Holder, type Row, sizesOf } from './rows.ts';
import { earlierSizesOf, NEVER, plainEntry } from './statements.ts';

/** A resize that is under way for longer than this is refused, if the row is still in use. */
const RESIZE_VALID_MS = 5_000;

const REVISING = 'revision = revision + :one, event = :event';

/**
 * The size is still the one that was seen, so adding the difference gives the right one.
 *
 * - `resizedAt`: no resize has come between. So a second copy does not add it twice.
 * - `sizes[0]`: the same, for a row from 1.0.0-rc.3, which has `sizes` but no `resizedAt`.
 * - `changedAt`: limits how late a copy of the request can still apply.
 */
const SAME_SIZE =
  '(attribute_not_exists(resizedAt) OR resizedAt <= :seen) AND ' +
  '(attribute_not_exists(#sizes) OR #sizes[0] = :previous) AND changedAt <= :validUntil';
const CONFIRMING = `SET resizedAt = revision + :one, ${REVISING}`;

/** Keeps the size, and makes DynamoDB refuse earlier resizes that are still under way. */
const CONFIRM_SIZE = updateText(CONFIRMING, SAME_SIZE);

/** `free >= :removed`: no more is held than exists. */
const RESIZE = updateText(
  `${CONFIRMING}, #free = #free + :growth, #sizes = :sizes, #declared = :declared, ` +
    'keep = :never, #ttl = :never, changedAt = :now',
  `${SAME_SIZE} AND #free >= :removed`,
);

/** Returns `undefined` if it needs the units of dead holders, which only an `amend` removes. */
export function resize(
  address: ItemAddress,
  row: Row,
  growth: number,
  now: number,
): WriteStatement | undefined {
  if (row.free + growth < 0) return undefined;
  const values = {
    ':one': 1,
    ':event': 'resized',
    ':seen': row.revision,
    ':previous': sizesOf(row)[1] ?? 0,
    ':validUntil': Math.max(now, row.changedAt) + RESIZE_VALID_MS,
    ':growth': growth,
    ':removed': Math.max(0, -growth),
    ':sizes': earlierSizesOf(row),
    ':declared': row.declared,
    ':never': NEVER,
    ':now': now,
  };
  return updateOf(address, growth === 0 ? CONFIRM_SIZE : RESIZE, {}, values);
}

/** Marks a bound hold as ending. `token`: a late copy must not mark a later grant with this id. */
const MARK_ENDING = updateText(`SET #held.isEnding = :true, ${REVISING}`, '#held.#token = :token');

export function markEnding(address: ItemAddress, { id, token }: Holder): WriteStatement {
  const values = { ':one': 1, ':event': 'ended', ':true': true, ':token': token };
  return updateOf(address, MARK_ENDING, { '#held': HELD + id }, values);
}

/**
 * - `token`, `until`, `session`: the entry is as it was seen. One that was bound or extended since
 *   lasts longer than its tombstone would.
 * - `revoked`: the mark of another end must not be overwritten.
 */
const MAY_REVOKE =
  '#held.#token = :token AND #held.#until = :until AND ' +
  '(attribute_not_exists(#held.#session) OR #held.#session = :session) AND ' +
  '(attribute_not_exists(#revoked) OR (#revoked[0] = :oldest AND size(#revoked) = :count))';
const REVOKING = `#revoked = :revoked, changedAt = :now, ${REVISING} REMOVE #held`;
const REMOVE_ENTRY = updateText(`SET #free = #free + #held.units, ${REVOKING}`, MAY_REVOKE);

/** No `#tombstone`: the units of an entry that is overwritten would never return. */
const LEAVE_TOMBSTONE = updateText(
  `SET #tombstone = :entry, ${REVOKING}`,
  `${MAY_REVOKE} AND attribute_not_exists(#tombstone)`,
);

/** The end of a hold by force. Without a tombstone, its units are free at once. */
interface Revocation {
  readonly holder: Holder;
  readonly tombstone?: Holder;
  /** New value of {@link Row.revoked}. */
  readonly revoked: readonly string[];
}

export function revokeEntry(
  address: ItemAddress,
  row: Row,
  { holder, tombstone, revoked }: Revocation,
  now: number,
): WriteStatement {
  const names = { '#held': HELD + holder.id, '#tombstone': HELD + tombstone?.id };
  return updateOf(address, tombstone ? LEAVE_TOMBSTONE : REMOVE_ENTRY, names, {
    ':one': 1,
    ':event': tombstone ? 'ended' : 'released',
    ':token': holder.token,
    ':until': holder.until,
    ':session': holder.session ?? '',
    ':oldest': row.revoked?.[0] ?? '',
    ':count': row.revoked?.length ?? 0,
    ':revoked': revoked,
    ':entry': plainEntry(tombstone ?? holder),
    ':now': now,
  });
}
