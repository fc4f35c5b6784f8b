import { decodeItem, encodeItem } from '../../lib/core/table/codec.ts';
import { type Transactions, transactions } from '../../lib/transaction/index.ts';
import { promise, QUIET } from './promise.ts';

type Move = Record<'messageId' | 'group' | 'moveId' | 'customer' | 'address', string>;
type Response = { batchItemFailures: { itemIdentifier: string }[] };
type MoveInOrder = (
  db: Transactions,
  moves: Move[],
  check: (address: string) => Promise<void>,
) => Promise<Response>;

const tables = { customers: ['id'] } as const;

promise<MoveInOrder>(
  "a FIFO queue's last message for an item wins, although earlier ones fail",
  {
    names: ['moveInOrder'],
    tables,
    controls: [
      {
        // Commits the whole batch, and only reports the other messages of a failed one's group.
        find: 'waiting.filter((move) => move === waiting.find(({ group }) => group === move.group))',
        replace: 'waiting',
        violation: 'an older address has won',
      },
      {
        find: 'if (move.group === group) failed.add(move)',
        replace: 'if (move.messageId === messageId) failed.add(move)',
        violation: 'an older address has won',
      },
    ],
  },
  async (world, recipe) => {
    const check = async () => {
      if (world.random.chance(0.25)) throw new Error('the address service is down');
    };
    const handle = world.services<Move[], Response>(({ holdfast }) => {
      const moveInOrder = recipe({ console: QUIET });
      return (moves) => moveInOrder(transactions(holdfast, { tables }), moves, check);
    });
    const customers = ['ada', 'bob', 'eve'];
    for (const id of customers)
      world.table.engine.tables.write({
        kind: 'put',
        table: 'customers',
        item: encodeItem({ id }),
      });
    let queue = ['A', 'B', 'C'].flatMap((address) =>
      customers.map((customer): Move => {
        const id = `${customer}/${address}`;
        return { messageId: id, moveId: id, group: customer, customer, address };
      }),
    );
    while (queue.length > 0) {
      const { batchItemFailures } = await world.retry(() => handle(queue));
      const failed = batchItemFailures.map(({ itemIdentifier }) => itemIdentifier);
      queue = queue.filter(({ messageId }) => failed.includes(messageId));
    }
    // Late copies of requests must not change the result either.
    await world.sleep(20 * 60_000);
    const items = world.table.engine.tables.itemsOf('customers');
    const addresses = items.map((item) => decodeItem(item, Number).address);
    world.check(!addresses.includes(undefined), 'a message is lost');
    world.check(
      addresses.every((address) => address === 'C'),
      'an older address has won',
    );
  },
);
