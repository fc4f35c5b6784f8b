import { z } from 'zod';
import { isHoldfastError } from '../../../../lib/core/util/errors.ts';
import type { PlainItem, Transaction } from '../../../../lib/transaction/index.ts';
import { loadRelease } from '../releases.ts';
import { type Client, ITEMS } from './process.ts';

const UNITS = 8;
const STEPS_PER_PRODUCT = 4;

const count = z.int().min(0);
const schema = z
  .object({
    id: z.string(),
    left: count.default(UNITS),
    sold: count.default(0),
    reserved: count.default(0),
  })
  .refine(async ({ left, reserved }) => reserved <= left);

interface Move {
  readonly key: string;
  readonly id: string;
  readonly add: { readonly left?: number; readonly sold?: number; readonly reserved?: number };
}

/**
 * Sells and reserves products by `add` alone, so only the schema keeps their stock from being
 * overdrawn. No move gives units back. So an item that has once broken the schema still does at the
 * audit.
 */
export class Stock {
  #steps = 0;
  /** By product, the units of the sales that callers were told to have committed. */
  readonly #sold = new Map<string, number>();

  /** Returns the number of transactions that wrote something. */
  async step({ shop, random, release }: Client): Promise<number> {
    const step = this.#steps++;
    const id = `stock-${Math.floor(step / STEPS_PER_PRODUCT)}`;
    this.#sold.set(id, this.#sold.get(id) ?? 0);
    const isGroup = random.chance(0.5);
    const moves = Array.from({ length: isGroup ? 3 : 1 }, (_, index): Move => {
      const units = random.integer(1, 4);
      const add = random.chance(0.7) ? { left: -units, sold: units } : { reserved: units };
      return { key: `move/${step}/${index}`, id, add };
    });
    const products = loadRelease(release).typedTable(ITEMS, { schema }).keyedBy('id');
    const body = (tx: Transaction, { id, add }: Move) =>
      products.update(tx, { id }, { add, mustExist: false });
    const results = isGroup
      ? await shop.transactAllSettled(moves, body, { key: ({ key }) => key })
      : await Promise.allSettled(moves.map((move) => shop.transact((tx) => body(tx, move))));
    let written = 0;
    for (const [index, result] of results.entries()) {
      if (result.status === 'fulfilled') {
        this.#sold.set(id, (this.#sold.get(id) ?? 0) + (moves[index]?.add.sold ?? 0));
        written += 1;
      } else if (!isHoldfastError(result.reason, 'item-invalid')) throw result.reason;
    }
    return written;
  }

  async problems({ shop }: Client): Promise<readonly string[]> {
    const problems: string[] = [];
    for (const [id, sold] of this.#sold) {
      const [item] = await shop.read([[ITEMS, { id }]]);
      if (item && !isSound(item)) problems.push(`${JSON.stringify(item)} breaks the schema`);
      if (Number(item?.sold ?? 0) < sold) problems.push(`${id} lacks a sale`);
    }
    return problems;
  }
}

/** States the rules without the schema. An item that lacks a default fails them too. */
function isSound({ left, sold, reserved }: PlainItem = {}): boolean {
  return Number(reserved) <= Number(left) && Number(left) + Number(sold) === UNITS;
}
