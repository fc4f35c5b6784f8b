import type { Engine } from '../../../lib/table/engine.ts';
import { intercept } from '../../../lib/testing/intercept.ts';
import { type Transaction, transactions } from '../../../lib/transaction/index.ts';
import { broken, decided, type Finding, holds } from './finding.ts';
import type { Fixture } from './fixture.ts';

/** Transactions refuse Holdfast's own table, so the check knows it by another name. */
const ALIAS = 'verify: items';

/** Transactions on one existing item must work on every table, however their function ends. */
export async function checkOneItem(fixture: Fixture): Promise<Finding> {
  const { engine, table, ttl } = fixture;
  const stored = fixture.key('one-item');
  decided(await engine.write({ kind: 'put', table, item: { ...stored, ttl, n: { N: '0' } } }));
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
  for (const body of [add, add, addAndThrow, read]) {
    const ending = items.transact(body, { maxAttempts: 3 }).then(({ value }) => `${value}`);
    endings.push(await ending.catch((error: Error) => error.message));
  }
  const text = endings.join('; ');
  if (text === '1; 2; thrown at 3; 2')
    return holds('an item is updated, read, and kept on a throw');
  return broken(`two updates, a throw and a read of one item ended with: ${text}`);
}

function withAlias(engine: Engine, table: string): Engine {
  const rename = (request: object): object =>
    Array.isArray(request) ? request.map(rename) : { ...request, table };
  return intercept(engine, (call, next) =>
    next({ ...call, request: rename(call.request) } as typeof call),
  );
}
