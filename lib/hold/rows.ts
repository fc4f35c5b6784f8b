import type { Attribute, Attributes } from '../table/attribute.ts';
import {
  decodeValue,
  defined,
  encodeItem,
  type PlainItem,
  type PlainValue,
} from '../table/codec.ts';
import type { CheckStatement, ItemAddress, WriteStatement } from '../table/engine.ts';
import { type UpdateStatement, updateOf, updateText } from '../table/statement.ts';
import { HoldfastError } from '../util/errors.ts';
import {
  decodePresence,
  encodePresence,
  type HandOverTerms,
  NO_HAND_OVER,
  type Presence,
} from './presence.ts';

/**
 * The row of a holdable resource, and every statement that changes it. Each response shows the
 * row, applied or refused, and `decide.ts` finds the next step in it.
 *
 * Any request may arrive again up to 15 minutes later, even after others have held the row or TTL
 * has deleted it. Most of the conditions below exist because of that.
 */
export interface Row {
  /** Grows with every write. Each grant raises it at least to the table's time. */
  readonly revision: number;
  /** Free units. */
  readonly free: number;
  /** Total number of units when the row was created. */
  readonly declared: number;
  /** Table time at which units last changed hands, or the first waiter left. */
  readonly changedAt: number;
  readonly holders: readonly Holder[];
  /** Waiters in the order in which they joined. */
  readonly queue: readonly Waiter[];
  /** Never changes, so it tells the row from one created after its deletion. rc.1 sets none. */
  readonly epoch?: number | undefined;
  /** Marks of the last few holds that an operator has ended. */
  readonly revoked?: readonly string[] | undefined;
  /** Last ticket that was let into the queue. */
  readonly called?: number | undefined;
  /** Revision at which a contender with a ticket last joined. */
  readonly calledAt?: number | undefined;
  readonly item: Attributes;
}

/** Entry of a hold in the row. */
export interface Entry {
  readonly units: number;
  /** Table time at which the hold expires, unless a session keeps it alive. */
  readonly until: number;
  /** First of the {@link TOKENS_PER_GRANT} fencing tokens of this grant. */
  readonly token: number;
  /** Id of the session that the hold is bound to. */
  readonly session?: string | undefined;
  /** Value published by the holder, such as the address of a leader. */
  readonly value?: PlainValue | undefined;
  /** True if its owner sends nothing until the release, and so can't be told that it has ended. */
  readonly isFinal?: true | undefined;
  /** True if an operator has asked its session for it. Its owner must not hand it on. */
  readonly isEnding?: true | undefined;
  /**
   * Set if the owner had to guess the table's time, so that `until` may be far too late. It then
   * stops within `leaseMs` of sending the entry. Void once the entry has another `until`.
   */
  readonly guess?: { readonly until: number; readonly leaseMs: number } | undefined;
}

export interface Holder extends Entry {
  /** New for each acquisition: label of the process, `/` and a random part. */
  readonly id: string;
}

export interface Waiter {
  readonly id: string;
  readonly units: number;
  /** Revision at which it joined, so no client's clock decides who is first. */
  readonly order: number;
  /** Unknown for a waiter of 1.0.0-rc.1. */
  readonly presence?: Presence | undefined;
}

/** Request of an acquisition: `units` out of `limit`. */
export interface Claim {
  readonly id: string;
  readonly units: number;
  readonly limit: number;
  /** True if a take must show whether it has created the row: see {@link wasCreatedWith}. */
  readonly notesPrior?: boolean | undefined;
}

/** Callers in the same process can pass a grant on this often, each with a token of its own. */
export const TOKENS_PER_GRANT = 8;
const SPARE_TOKENS = TOKENS_PER_GRANT - 1;

export const TOKENS_PER_MS = 1_000;
/** Margin for writes that raise the revision while a take is under way. */
const ROOM = 100;

/** DynamoDB may delete a row this long after its last hold was granted or bound. */
const GARBAGE_AFTER_MS = 7 * 24 * 60 * 60 * 1_000;
/** The year 9999, in seconds. */
export const NEVER = 253_402_300_799;

/** A semaphore remembers this many of its earlier sizes. */
const SIZES_MAX = 16;

const HELD = 'held:';
const WAIT = 'wait:';

/**
 * Decodes attributes one by one. Their names are new in every row, so a decoded copy of the whole
 * item would be slow to build.
 *
 * @throws `row-invalid` if another program has written the row
 */
export function rowOf(item: Attributes): Row {
  const read = (name: string): unknown => item[name] && decodeValue(item[name], Number);
  const numeric = (value: unknown): number => {
    if (typeof value === 'number') return value;
    throw new HoldfastError('row-invalid', `${read('pk')}: this library did not write the row`);
  };
  const holders: Holder[] = [];
  const queue: Waiter[] = [];
  for (const name of Object.keys(item)) {
    if (name.startsWith(HELD)) {
      const { guess, token, ...entry } = read(name) as Entry;
      const holder = { token: numeric(token), ...entry, id: name.slice(HELD.length) };
      holders.push(guess?.until === entry.until ? { ...holder, guess } : holder);
    } else if (name.startsWith(WAIT)) {
      const place = /^wait:(\d+):(.*)$/.exec(name);
      queue.push({
        id: place?.[2] ?? '',
        units: Number(place?.[1] ?? 0),
        order: numeric(read(name)),
        presence: decodePresence(digitsOf(item[name])),
      });
    }
  }
  const free = numeric(read('free'));
  return {
    revision: numeric(read('revision')),
    free,
    // The row has this attribute only after a resize.
    declared: numeric(read('declared') ?? free + unitsOf(holders)),
    changedAt: numeric(read('changedAt')),
    holders,
    queue: queue.sort((one, other) => one.order - other.order),
    epoch: read('epoch') as Row['epoch'],
    revoked: read('revoked') as Row['revoked'],
    called: numberOf(item.called),
    calledAt: numberOf(item.calledAt),
    item,
  };
}

/** Reads a hint that should be a whole number. Anything else counts as 0. */
export function numberOf(attribute: Attribute | undefined): number {
  const value = Number(digitsOf(attribute));
  return Number.isSafeInteger(value) ? value : 0;
}

function digitsOf(attribute: Attribute | undefined): string {
  return attribute !== undefined && 'N' in attribute ? attribute.N : '';
}

/**
 * Takes free units while no one waits. Creates the row if there is none.
 *
 * - `revision < :token`: a late copy of this request must not take again, and tokens only grow.
 * - `free >= :units`: no more is held than exists.
 * - `waiting = :none`: a newcomer does not overtake the queue.
 * - no `#held`: a second copy would subtract the units twice.
 */
const MAY_TAKE =
  'attribute_not_exists(revision) OR (revision < :token AND #free >= :units ' +
  'AND waiting = :none AND attribute_not_exists(#held))';
const TAKING =
  'SET #held = :entry, #free = if_not_exists(#free, :limit) - :units, ' +
  'waiting = :none, revision = :token + :spare, changedAt = :now, ' +
  '#epoch = if_not_exists(#epoch, :token), #ttl = if_not_exists(keep, :ttl), event = :event';
const TAKE = updateText(TAKING, MAY_TAKE);
const TAKE_AND_NOTE = updateText(`${TAKING}, #prior = if_not_exists(revision, :token)`, MAY_TAKE);

export function take(row: ItemAddress, claim: Claim, entry: Entry, now: number): WriteStatement {
  return updateOf(row, claim.notesPrior ? TAKE_AND_NOTE : TAKE, namesOf(claim), {
    ...granting(entry, now),
    ':limit': claim.limit,
    ':none': 0,
  });
}

/**
 * True if the take with this token has created the row: any other finds a smaller revision. `epoch`
 * can't tell, because a take also sets it in a row that 1.0.0-rc.1 has created.
 */
export function wasCreatedWith(row: Row | undefined, token: number): boolean {
  return numberOf(row?.item.prior) === token;
}

/**
 * Takes all units from a place in the queue, for holds that exclude all others.
 *
 * - `#wait`: a late copy must not take for a waiter that has left.
 * - `free >= :need`: enough for us and everyone ahead of us.
 * - `revision < :token`: tokens of exclusive holds only grow.
 */
const TAKE_TURN = updateText(
  'SET #held = :entry, #free = #free - :units, waiting = waiting - :one, ' +
    'revision = :token + :spare, changedAt = :now, #ttl = if_not_exists(keep, :ttl), ' +
    '#epoch = if_not_exists(#epoch, :token), event = :event REMOVE #wait',
  'attribute_exists(#wait) AND #free >= :need AND revision < :token',
);

/**
 * The same for a part of the units. Without the last condition, so that many can take at once.
 *
 * - `#wait < :behind`: a late copy must not take from a place that a late copy of the join has made.
 */
const TAKE_SHARE = updateText(
  'SET #held = :entry, #free = #free - :units, waiting = waiting - :one, ' +
    'revision = revision + :one, changedAt = :now, #ttl = if_not_exists(keep, :ttl), ' +
    'event = :event REMOVE #wait',
  '#wait < :behind AND #free >= :need',
);

/** Takes from the queue if `need` units are free, enough for us and everyone ahead of us. */
export function takeFromQueue(
  row: ItemAddress,
  claim: Claim,
  entry: Entry,
  { need, order }: { readonly need: number; readonly order: number },
  now: number,
): WriteStatement {
  const text = isWhole(claim) ? TAKE_TURN : TAKE_SHARE;
  return updateOf(row, text, namesOf(claim), {
    ...granting(entry, now),
    ':need': need,
    ':behind': Math.floor(order) + 1,
  });
}

/** Releases units. A second copy finds no `#held`, and so can't free what others hold. */
const RELEASE = updateText(
  'SET #free = #free + #held.units, revision = revision + :one, changedAt = :now, ' +
    'event = :event REMOVE #held',
  'attribute_exists(#held)',
);

export function release(row: ItemAddress, id: string, now: number): UpdateStatement {
  return updateOf(row, RELEASE, { '#held': HELD + id }, { ...common(now), ':event': 'released' });
}

/**
 * Releases all units and grants them to the first waiter, in one write.
 *
 * - `#held`: we still have them.
 * - `#wait`: the waiter has not left.
 * - `revision < :token`: as for any other grant of all units.
 */
const HAND_OVER = updateText(
  'SET #next = :entry, waiting = waiting - :one, revision = :token + :spare, ' +
    'changedAt = :now, #ttl = if_not_exists(keep, :ttl), event = :event REMOVE #held, #wait',
  'attribute_exists(#held) AND attribute_exists(#wait) AND revision < :token',
);

export function handOver(
  row: ItemAddress,
  id: string,
  to: Waiter,
  entry: Entry,
  now: number,
): WriteStatement {
  const names = { '#held': HELD + id, '#next': HELD + to.id, '#wait': placeName(to) };
  return updateOf(row, HAND_OVER, names, granting(entry, now));
}

/**
 * Binds the hold to a session. Raises `revision`, so that a process which saw the hold unbound and
 * expired can no longer remove it.
 *
 * - `token = :token`: a late copy must not keep alive an entry that a late copy of a take has made.
 */
const BIND = updateText(
  'SET #held.#session = :session, revision = revision + :one, ' +
    '#ttl = if_not_exists(keep, :ttl), event = :event',
  '#held.#token = :token',
);

export function bind(
  row: ItemAddress,
  { id, token }: Pick<Holder, 'id' | 'token'>,
  session: string,
  now: number,
): WriteStatement {
  const values = { ...common(now), ':token': token, ':session': session, ':event': 'bound' };
  return updateOf(row, BIND, { '#held': HELD + id }, values);
}

/**
 * Corrects an end that its owner guessed with a wrong clock, for the processes that come later.
 * The condition keeps a late copy from shortening an entry that was extended since.
 */
const CORRECT = updateText(
  'SET #held.#until = :until, revision = revision + :one, changedAt = :now, event = :event',
  '#held.#until = :guessed',
);

export function correct(
  row: ItemAddress,
  { id, until, guess }: Holder,
  now: number,
): WriteStatement {
  const values = { ':until': until, ':guessed': guess?.until ?? until, ':event': 'corrected' };
  return updateOf(row, CORRECT, { '#held': HELD + id }, { ...common(now), ...values });
}

/**
 * Joins the queue. Does not touch `changedAt`: as others come and go, a dead first waiter would
 * never count as gone.
 *
 * - no `#wait`: a second copy would count twice.
 * - no `#held`: we may have been granted the units in the meantime.
 */
const MAY_JOIN = 'waiting < :most AND attribute_not_exists(#wait) AND attribute_not_exists(#held)';
const JOINING =
  'SET #wait = revision + :presence, waiting = waiting + :one, revision = revision + :one, ' +
  'event = :event';
const JOIN = updateText(JOINING, MAY_JOIN);
const JOIN_WITH_TICKET = updateText(`${JOINING}, #called = :called, calledAt = revision`, MAY_JOIN);

/** Joins the queue if it has fewer than `most` waiters. */
export function join(
  row: ItemAddress,
  claim: Claim,
  most: number,
  now: number,
  terms: HandOverTerms = NO_HAND_OVER,
  called?: number,
): WriteStatement {
  return updateOf(row, called === undefined ? JOIN : JOIN_WITH_TICKET, namesOf(claim), {
    ...common(now),
    ':most': most,
    ':presence': encodePresence(0, { ...terms, seenAt: now }),
    ':called': called ?? 0,
    ':event': 'joined',
  });
}

/** Shows that a waiter is alive. A late copy must not bring back a place or an earlier time. */
const CHECK_IN = updateText(
  'SET #wait = :entry, revision = revision + :one, event = :event',
  '#wait BETWEEN :order AND :entry',
);

export function checkIn(row: ItemAddress, waiter: Waiter, now: number): WriteStatement {
  const order = Math.floor(waiter.order);
  const entry = encodePresence(order, { ...NO_HAND_OVER, ...waiter.presence, seenAt: now });
  const values = { ...common(now), ':order': order, ':entry': entry, ':event': 'checked-in' };
  return updateOf(row, CHECK_IN, { '#wait': placeName(waiter) }, values);
}

/** Leaves the queue. A late copy finds no `#wait`, and so can't count another waiter out. */
const LEAVE = updateText(
  'SET waiting = waiting - :one, revision = revision + :one, event = :event REMOVE #wait',
  'attribute_exists(#wait)',
);

/** The same for the first waiter. Sets `changedAt`, so that the next one has its full time. */
const LEAVE_FRONT = updateText(
  'SET waiting = waiting - :one, revision = revision + :one, changedAt = :now, ' +
    'event = :event REMOVE #wait',
  'attribute_exists(#wait)',
);

export function leave(
  row: ItemAddress,
  claim: Claim,
  isFirst: boolean,
  now: number,
): WriteStatement {
  const values = { ...common(now), ':event': 'left' };
  return updateOf(row, isFirst ? LEAVE_FRONT : LEAVE, namesOf(claim), values);
}

/** All rarer changes replace the row, on condition that it has not changed since it was read. */
const UNCHANGED = 'revision = :seen';

/** A change to a row. */
export interface Amendment {
  readonly event: string;
  /** Ids of holders and waiters to remove. */
  readonly gone?: readonly string[];
  /** Hold to add or replace. */
  readonly hold?: Holder;
  /** Waiter to move to the front. */
  readonly first?: Waiter;
  /** Number of units to add, or to remove if negative. */
  readonly growth?: number;
  /** New value of {@link Row.revoked}. */
  readonly revoked?: readonly string[];
}

/** Replaces the row with a changed one. Keeps unknown attributes. */
export function amend(
  address: ItemAddress,
  row: Row,
  { event, gone = [], hold, first, growth = 0, revoked }: Amendment,
  now: number,
): WriteStatement {
  const holders = row.holders.filter(({ id }) => !gone.includes(id) && id !== hold?.id);
  if (hold !== undefined) holders.push(hold);
  const isOut = (id: string) => gone.includes(id) || id === first?.id || id === hold?.id;
  const queue = row.queue.filter(({ id }) => !isOut(id));
  if (first !== undefined) queue.unshift({ ...first, order: (row.queue[0]?.order ?? 0) - 1 });
  const free = row.free + growth + unitsOf(row.holders) - unitsOf(holders);
  const isTurn = free !== row.free || gone.length > 0 || first !== undefined;
  const isGrant = hold !== undefined && hold.token > row.revision;
  // A resized number of units must not be forgotten with the row.
  const isKept = growth !== 0 || row.item.keep !== undefined;
  const others = Object.entries(row.item).filter(([name]) => !/^(held|wait):/.test(name));
  const revision = isGrant ? hold.token + SPARE_TOKENS : row.revision + 1;
  const changed = encodeItem({
    ...Object.fromEntries(holders.map((each) => [HELD + each.id, plainEntry(each)])),
    ...Object.fromEntries(queue.map((each) => [placeName(each), placeValue(each)])),
    free,
    waiting: queue.length,
    revision,
    epoch: row.epoch ?? row.revision,
    ...(revoked && { revoked }),
    changedAt: isTurn ? now : row.changedAt,
    ttl: isKept ? NEVER : garbageAfter(revision, now),
    ...(growth !== 0 && { sizes: [...new Set(sizesOf(row))].slice(0, SIZES_MAX) }),
    ...(isKept && { keep: NEVER, declared: row.declared }),
    event,
  });
  return {
    kind: 'put',
    table: address.table,
    item: { ...Object.fromEntries(others), ...changed },
    condition: UNCHANGED,
    values: encodeItem({ ':seen': row.revision }),
  };
}

/** A condition that is true while the entry with this token is in the row. */
export function isHeld({ table, key }: ItemAddress, { id, token }: Holder): CheckStatement {
  return {
    kind: 'check',
    table,
    key,
    condition: '#held.#token = :token',
    names: { '#held': HELD + id, '#token': 'token' },
    values: encodeItem({ ':token': token }),
  };
}

/**
 * Returns a token above all that the row has had, and not behind the table's time. A plain counter
 * would restart at 1 after TTL has deleted the row, and old fences would refuse the new holder.
 *
 * @param asked largest token that the same acquisition has requested before
 */
export function proposeToken(now: number, row: Row | undefined, asked = 0): number {
  return Math.max(TOKENS_PER_MS * now, (row?.revision ?? 0) + ROOM, asked + 1);
}

/** Returns the label of the process that an id belongs to. */
export function labelOf(id: string): string {
  return id.slice(0, id.lastIndexOf('/'));
}

/** Returns the table's time of a grant, which its token contains. */
export function timeOfToken(token: number): number {
  return Math.floor(token / TOKENS_PER_MS);
}

/** Returns the row without the holders with these ids. */
export function without(row: Row, ids: readonly string[]): Row {
  const holders = row.holders.filter(({ id }) => !ids.includes(id));
  return { ...row, holders, free: row.free + unitsOf(row.holders) - unitsOf(holders) };
}

/** True if a program may declare `limit` units. A resize must break neither old code nor new. */
export function accepts(row: Row, limit: number): boolean {
  return row.declared === limit || sizesOf(row).includes(limit);
}

/** Returns the total number of units, and then the numbers before recent resizes. */
export function sizesOf({ free, holders, item: { sizes } }: Row): readonly number[] {
  const earlier = sizes !== undefined && 'L' in sizes ? sizes.L.map(numberOf) : [];
  return [free + unitsOf(holders), ...earlier];
}

/** Returns true for a claim to all units, which excludes all other holders. */
export function isWhole({ units, limit }: Pick<Claim, 'units' | 'limit'>): boolean {
  return units === limit;
}

export function unitsOf(all: readonly { readonly units: number }[]): number {
  return all.reduce((sum, { units }) => sum + units, 0);
}

function placeName({ id, units }: Pick<Waiter, 'id' | 'units'>): string {
  return `${WAIT}${units}:${id}`;
}

function placeValue({ order, presence }: Waiter): PlainValue {
  return presence === undefined ? order : encodePresence(Math.floor(order), presence);
}

function namesOf(claim: Claim): Record<string, string> {
  return { '#held': HELD + claim.id, '#wait': placeName(claim) };
}

function common(now: number): PlainItem {
  return { ':one': 1, ':now': now, ':ttl': garbageAt(now) };
}

function granting(entry: Entry, now: number): PlainItem {
  return {
    ...common(now),
    ':ttl': garbageAfter(entry.token, now),
    ':entry': plainEntry(entry),
    ':units': entry.units,
    ':token': entry.token,
    ':spare': SPARE_TOKENS,
    ':event': 'taken',
  };
}

function plainEntry(entry: Entry): PlainItem {
  const { units, until, token, session, value, isFinal, isEnding } = entry;
  const guess = entry.guess?.until === until ? entry.guess : undefined;
  return defined({ units, until, token, session, value, isFinal, isEnding, guess });
}

/** A row that was deleted before the time of its token would restart with smaller tokens. */
function garbageAfter(token: number, now: number): number {
  return garbageAt(Math.max(now, timeOfToken(token)));
}

/** Returns the TTL of a row written now, in epoch seconds. */
export function garbageAt(now: number): number {
  return Math.ceil((now + GARBAGE_AFTER_MS) / 1_000);
}
