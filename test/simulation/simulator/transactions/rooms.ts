import { encodeItem } from '../../../../lib/core/table/codec.ts';
import type { Engine } from '../../../../lib/core/table/engine.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { type Client, ITEMS } from './process.ts';

const GUESTS = ['ada', 'bob'];

/**
 * Other code creates rooms, without a version. Two guests look for a booking outside of their
 * transactions, and write the room back unchanged to exclude each other. No room may be booked twice.
 */
export class Rooms {
  readonly #engine: Engine;
  readonly #rooms: string[] = [];

  /** @param engine direct access to the tables, without faults */
  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Returns the number of transactions that wrote something. */
  async step({ shop, clock, random }: Client): Promise<number> {
    const key = { id: `room-${this.#rooms.length}` };
    this.#rooms.push(key.id);
    const item = encodeItem({ ...key, beds: 2 });
    // The condition refuses a copy of this write.
    await this.#engine.write({
      kind: 'put',
      table: ITEMS,
      item,
      condition: 'attribute_not_exists(id)',
    });
    const book = (guest: string) => async (tx: Transaction) => {
      const room = await tx.get(ITEMS, key);
      if (room === undefined || (await this.#countBookings(key.id)) > 0) return 0;
      await sleep(clock, random.between(0, 100));
      tx.put(ITEMS, { id: `${key.id}/${guest}` });
      if (random.chance(0.5)) tx.put(ITEMS, { ...room });
      else tx.update(ITEMS, key, { mustExist: true });
      return 1;
    };
    const calls = GUESTS.map((guest) => shop.transact(book(guest)));
    await Promise.allSettled(calls);
    return (await Promise.all(calls)).filter(({ value }) => value === 1).length;
  }

  async problems({ shop }: Client): Promise<readonly string[]> {
    const problems: string[] = [];
    for (const room of this.#rooms) {
      const bookings = await shop.read(GUESTS.map((guest) => [ITEMS, { id: `${room}/${guest}` }]));
      if (bookings.every(Boolean)) problems.push(`${room} was booked twice`);
    }
    return problems;
  }

  /** Stands for a query. A plain read could miss a commit that the table is still applying. */
  async #countBookings(room: string): Promise<number> {
    const addresses = GUESTS.map((guest) => ({
      table: ITEMS,
      key: encodeItem({ id: `${room}/${guest}` }),
    }));
    const result = await this.#engine.transactGet(addresses);
    // A guest who can't tell doesn't book.
    return 'failure' in result ? GUESTS.length : result.items.filter(Boolean).length;
  }
}
