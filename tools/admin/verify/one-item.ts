import type { Engine } from '../../../lib/core/table/engine.ts';
import { isHoldfastError } from '../../../lib/core/util/errors.ts';
import { intercept } from '../../../lib/testing/intercept.ts';
import { type Transaction, transactions } from '../../../lib/transaction/index.ts';
import { SpoiledError } from './faults.ts';
import { type Finding, holds } from './finding.ts';
import type { Fixture } from './fixture.ts';
import { judgeError } from './judge-error.ts';

/** Transactions refuse Holdfast's own table, so the check gives that table an alias. */
const ALIAS = 'verify: items';
const ENDINGS: readonly string[] = ['1', '2', 'thrown at 3', '2'];

/** Transactions on one existing item must work on every table, however their function ends. */
export async function checkOneItem(fixture: Fixture): Promise<Finding> {
  const { engine, table, ttl } = fixture;
  const stored = fixture.key('one-item');
  const item = { ...stored, ttl, n: { N: '0' } };
  // Without the condition, a late copy of this request would reset the item.
  const condition = 'attribute_not_exists(pk)';
  await fixture.decide(() => engine.write({ kind: 'put', table, item, condition }));
  await using holdfast = fixture.open('one-item');
  const items = transactions(holdfast, {
    tables: { [ALIAS]: ['pk', 'sk'] },
    engine: withAlias(fixture.plainEngine, table),
  });
  const key = { pk: stored.pk.S, sk: stored.sk.S };
  const read = async (tx: Transaction) => Number((await tx.get(ALIAS, key))?.n);
  const add = async (tx: Transaction) => {
    const n = (await read(tx)) + 1;
    tx.update(ALIAS, key, { set: { n } });
    return n;
  };
  const addAndThrow = async (tx: Transaction) => {
    throw new RangeError(`thrown at ${await add(tx)}`);
  };
  const endings: string[] = [];
  const isRightSoFar = () => endings.every((ending, index) => ending === ENDINGS[index]);
  /** The last error up to the first wrong ending, from which later endings may follow. */
  let cause: Error | undefined;
  const describe = (error: Error) => {
    // On a table without transactions, a lost response can leave the outcome unknown.
    const isSpoiled = isHoldfastError(error, 'outcome-unknown') && isRightSoFar();
    if (isSpoiled) throw new SpoiledError(error.message);
    if (isRightSoFar()) cause = error;
    return error.message;
  };
  for (const body of [add, add, addAndThrow, read]) {
    const ending = items.transact(body, { maxAttempts: 3 }).then(({ value }) => `${value}`);
    endings.push(await ending.catch(describe));
  }
  if (isRightSoFar()) return holds('an item is updated, read, and kept on a throw');
  const detail = `two updates, a throw and a read of one item ended with: ${endings.join('; ')}`;
  return judgeError(cause, detail);
}

function withAlias(engine: Engine, table: string): Engine {
  const rename = (request: object): object =>
    Array.isArray(request) ? request.map(rename) : { ...request, table };
  return intercept(engine, (call, next) =>
    next({ ...call, request: rename(call.request) } as typeof call),
  );
}
