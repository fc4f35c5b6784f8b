import { decodeItem, encodeItem, type PlainItem } from '../../../lib/core/table/codec.ts';
import type { StandardSchema, Transaction } from '../../../lib/transaction/index.ts';
import { contentOf } from '../../../lib/transaction/rows.ts';
import * as asItIs from '../../mutation/surface.ts';
import { endingOf, keyOf, TransactionStage } from './transactions.ts';

/** Accepts any attribute, so that tests can make the mistakes of a JavaScript program. */
type Loose = { id: string; [name: string]: unknown };

export const KEY = { id: 'a' };

/** A table with a schema, on a stage that has the item `a` if its attributes are given. */
export function withSchema(schema: StandardSchema, attributes?: object, library = asItIs) {
  const stage = new TransactionStage(library);
  if (attributes) stage.write(encodeItem({ ...KEY, ...attributes, _v: 'an older version' }));
  const shop = stage.client();
  const tableOf = (other: StandardSchema) =>
    library.typedTable('items', { schema: other as StandardSchema<Loose> }).keyedBy('id');
  const transact = async (body: (tx: Transaction) => unknown) =>
    (await stage.run(shop.transact(body))).value;
  return {
    stage,
    shop,
    items: tableOf(schema),
    tableOf,
    transact,
    /** Returns the function's value, or the code of the transaction's error. */
    run: (body: (tx: Transaction) => unknown) => endingOf(transact(body)),
    stored(id = KEY.id): PlainItem | undefined {
      const item = stage.tables.peek({ table: 'items', key: keyOf(id) });
      return item && decodeItem(contentOf(item));
    },
  };
}
