import { decodeItem, encodeItem } from '../../../lib/core/table/codec.ts';
import { type Transactions, transactions } from '../../../lib/transaction/index.ts';
import { findRecipe } from '../load.ts';
import { QUIET } from '../promise.ts';
import type { World } from '../world.ts';
import { procedure } from './procedure.ts';
import { Servers } from './servers.ts';

type Move = Record<'messageId' | 'group' | 'moveId' | 'customer' | 'address', string> & {
  readonly number: number;
};
type MoveInOrder = (
  db: Transactions,
  moves: Move[],
  check: (address: string) => Promise<void>,
) => Promise<{ batchItemFailures: unknown[] }>;

const tables = { customers: ['id'] } as const;
const ORDERED = findRecipe<MoveInOrder>(['moveInOrder']);
/** The recipe with the change that the text below it describes. */
const NUMBERED = findRecipe<MoveInOrder>(['moveInOrder'], {
  find: `address }) => {
        await check(address);
        tx.update('customers', { id: customer }, { set: { address } });`,
  replace: `address, number }) => {
        await check(address);
        if ((await tx.get('customers', { id: customer }))?.number > number) return;
        tx.update('customers', { id: customer }, { set: { address, number } });`,
});

function addCustomer({ table }: World, id: string): void {
  table.engine.tables.write({ kind: 'put', table: 'customers', item: encodeItem({ id }) });
}

procedure(
  "a redrive of a FIFO queue's dead letters keeps the last address",
  {
    // Plays docs/recipes/fifo-order.md, "Commit one message of each group at a time".
    tables,
    faults: {},
    slowMs: 10_000,
    controls: [{ variation: "doesn't number the moves", violation: 'an older address has won' }],
  },
  async ({ world, person, traffic, varies }) => {
    const recipe = varies("doesn't number the moves") ? ORDERED : NUMBERED;
    const moveInOrder = recipe({ console: QUIET });
    const db = transactions(world.process('mover').holdfast, { tables });
    addCustomer(world, 'ada');
    const deadLetters: Move[] = [];
    let queue = Promise.resolve();
    const enqueue = (move: Move, check: () => Promise<void>) => {
      queue = queue.then(async () => {
        const { batchItemFailures } = await moveInOrder(db, [move], check);
        if (batchItemFailures.length > 0) deadLetters.push(move);
      });
      return queue;
    };
    let last = -1;
    const send = (isFailing: boolean) => {
      last += 1;
      const id = `${last}`;
      const move = { messageId: id, moveId: id, group: 'ada', customer: 'ada', address: id };
      return enqueue({ ...move, number: last }, async () => {
        if (isFailing) throw new Error('the address service is down');
      });
    };
    await send(true);
    const stop = traffic(3_000, () => send(world.random.chance(0.3)));
    const redrive = () =>
      Promise.all(deadLetters.splice(0).map((move) => enqueue(move, async () => {})));
    await person.hesitate();
    await person.follow([redrive]);
    await stop();
    await redrive();
    const [stored = {}] = world.table.engine.tables.itemsOf('customers');
    world.check(decodeItem(stored).address === `${last}`, 'an older address has won');
  },
);

procedure(
  'replacing the handler of a FIFO queue applies no redelivered message again',
  {
    sections: ['docs/recipes/fifo-order.md#Commit one message of each group at a time'],
    tables,
    faults: {},
    slowMs: 5_000,
    controls: [{ edits: [{ find: '`move/$', replace: '`address/$' }], violation: 'applied twice' }],
  },
  async ({ world, text, person, traffic }) => {
    type Handler = (
      db: Transactions,
      moves: Omit<Move, 'number'>[],
      check: () => unknown,
    ) => Promise<unknown>;
    const { moveInOrder } = await text.block<{ moveInOrder: Handler }>('moveInOrder')();
    const moveAll: Handler = (db, moves) =>
      db.transactAllSettled(
        moves,
        (tx, { customer, address }) =>
          tx.update('customers', { id: customer }, { set: { address } }),
        { key: ({ moveId }) => `move/${moveId}` },
      );
    const servers = new Servers(world, moveAll);
    const stop = traffic(6_000, async (index) => {
      const id = `${index}`;
      const move = { messageId: id, group: id, moveId: id, customer: id, address: 'Elm Street' };
      addCustomer(world, id);
      const deliver = async () => {
        await servers.serve((holdfast, handle) =>
          handle(transactions(holdfast, { tables }), [move], () => {}),
        );
        const item = world.table.engine.tables.peek({
          table: 'customers',
          key: encodeItem({ id }),
        });
        return decodeItem(item ?? {}, Number)._v;
      };
      const version = await deliver();
      await world.sleep(20_000);
      world.check(version !== undefined && version === (await deliver()), 'applied twice');
    });
    await world.sleep(10_000);
    const run = () => servers.deploy(moveInOrder);
    await person.follow([{ run, undo: () => servers.deploy(moveAll) }]);
    await stop();
  },
);
