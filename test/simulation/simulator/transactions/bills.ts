import { encodeItem } from '../../../../lib/core/table/codec.ts';
import type { Engine } from '../../../../lib/core/table/engine.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { isHoldfastError } from '../../../../lib/core/util/errors.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { type Client, ITEMS } from './process.ts';

/**
 * Other code creates bills, without a version. A transaction deletes one unless it is paid, and
 * looks for that in the item or in a copy. A payment only adds an attribute, through `tx.add` or a
 * fenced write, and leaves no version either. No paid bill may vanish.
 */
export class Bills {
  readonly #engine: Engine;
  readonly #paid: string[] = [];
  #count = 0;

  /** @param engine direct access to the tables, without faults */
  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Returns the number of transactions that deleted a bill. */
  async step(client: Client): Promise<number> {
    const { shop, clock, random } = client;
    const key = { id: `bill-${this.#count++}` };
    const item = encodeItem({ ...key, cents: 100 });
    await this.#engine.write({
      kind: 'put',
      table: ITEMS,
      item,
      condition: 'attribute_not_exists(id)',
    });
    const expire = async (tx: Transaction) => {
      const bill = await tx.get(ITEMS, key);
      if (bill === undefined || (random.chance(0.5) ? bill : { ...bill }).paid) return 0;
      await sleep(clock, random.between(0, 60));
      tx.delete(ITEMS, key);
      return 1;
    };
    const calls = [shop.transact(expire), this.#pay(client, key)] as const;
    await Promise.allSettled(calls);
    return (await Promise.all(calls))[0].value;
  }

  async problems({ shop }: Client): Promise<readonly string[]> {
    const problems: string[] = [];
    for (const id of this.#paid) {
      const [bill] = await shop.read([[ITEMS, { id }]]);
      if (!bill?.paid) problems.push(`${id} was deleted although it was paid`);
    }
    return problems;
  }

  async #pay({ shop, holdfast, random }: Client, Key: { readonly id: string }): Promise<void> {
    const Update = {
      TableName: ITEMS,
      Key,
      UpdateExpression: 'SET #paid = :yes',
      ConditionExpression: 'attribute_exists(id)',
      ExpressionAttributeNames: { '#paid': 'paid' },
      ExpressionAttributeValues: { ':yes': true },
    };
    if (random.chance(0.7)) {
      try {
        await shop.transact((tx) => tx.add({ Update }));
        this.#paid.push(Key.id);
      } catch (error) {
        if (!isHoldfastError(error, 'check-failed')) throw error;
      }
      return;
    }
    const tried = await holdfast.lock(Key.id).tryAcquire();
    if (!tried.acquired) return;
    const input = tried.hold.fence(Update);
    const { kind } = await this.#engine.write({
      kind: 'update',
      table: ITEMS,
      key: encodeItem(Key),
      update: input.UpdateExpression,
      condition: input.ConditionExpression,
      names: input.ExpressionAttributeNames,
      values: encodeItem(input.ExpressionAttributeValues),
    });
    if (kind === 'applied') this.#paid.push(Key.id);
    await tried.hold.release();
  }
}
