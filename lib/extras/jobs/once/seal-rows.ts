/**
 * The first run of a key can store its success in the lock's row, with the write that releases the
 * lock. That *seals* the row: it has no holder and no free unit, so DynamoDB refuses every take.
 *
 * - While a row has a seal, that is the key's result. Otherwise the result's row has it.
 * - A seal is never moved or replaced. Once it has expired, or is to be forgotten, one write breaks
 *   it, and later runs use the result's row.
 *
 * So no result is ever on its way between the rows, and they may be read in any order. This file has
 * the format and the statements, and `key-store.ts` sends them.
 */
import { garbageAfter } from '../../../core/hold/row/statements.ts';
import type { Attributes } from '../../../core/table/attribute.ts';
import type { ItemAddress } from '../../../core/table/engine.ts';
import { type UpdateStatement, updateOf, updateText } from '../../../core/table/statement.ts';
import { type Result, resultOf } from './rows.ts';

/** The attribute of the lock's row: a map with the attributes of a result's row. */
export const SEALED = 'sealed';

/** Returns the result in a lock's row. */
export function findSeal(lock: Attributes | undefined): Result | undefined {
  const sealed = lock?.[SEALED];
  return sealed && 'M' in sealed ? { ...resultOf(sealed.M), isSealed: true } : undefined;
}

/**
 * Leaves the row as a release would have. Deleting it instead would admit a late copy of its take.
 * A row is sealed only once, so a late copy of this write finds no seal with that token.
 */
const BREAK = updateText(
  'SET #free = :one, revision = revision + :one, #ttl = :ttl, event = :event REMOVE #sealed, keep',
  '#sealed.#token = :token',
);

export function breakSeal(lock: ItemAddress, { token }: Result, now: number): UpdateStatement {
  const ttl = garbageAfter(token, now);
  return updateOf(
    lock,
    BREAK,
    {},
    { ':token': token, ':ttl': ttl, ':one': 1, ':event': 'released' },
  );
}
