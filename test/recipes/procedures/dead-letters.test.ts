import { onChanges } from '../../../functions/index.ts';
import { decodeItem } from '../../../lib/core/table/codec.ts';
import { type Transactions, transactions } from '../../../lib/transaction/index.ts';
import { findRecipe } from '../load.ts';
import { QUIET } from '../promise.ts';
import { procedure } from './procedure.ts';

type Message = Record<string, unknown>;

procedure(
  "a replay of a subscriber's dead letters loses no event",
  {
    sections: ['docs/reference/monitoring.md#Events'],
    faults: {},
    slowMs: 10_000,
    controls: [
      { edits: [{ find: '.requestPayload // .', replace: '.' }], violation: 'an event is lost' },
      { edits: [{ find: " // .'", replace: "'" }], violation: 'an event is lost' },
    ],
  },
  async ({ world, text, person, traffic }) => {
    const unreported = new Set<string>();
    const handler = onChanges({ 'group.member-left': ({ member }) => unreported.delete(member) });
    const queue = new Set<Message>();
    const stop = traffic(2_000, (index) => {
      const member = `worker-${index}`;
      const detail = { v: 1, namespace: 'default', name: 'workers', member, cause: 'expired' };
      const event = { source: 'holdfast', 'detail-type': 'group.member-left', detail };
      unreported.add(member);
      // Lambda wraps an event on which the function has failed. EventBridge sends it as it is.
      const record = { requestContext: { condition: 'RetriesExhausted' }, requestPayload: event };
      queue.add(world.random.chance(0.5) ? record : event);
    });

    const [, filter = '.'] = /`jq '(.*?)'`/.exec(text.line('`jq ')) ?? [];
    const unwrap = (message: Message) =>
      filter
        .split(' // ')
        .map((path) => (path === '.' ? message : message[path.slice(1)]))
        .find((value) => value !== undefined) ?? {};
    const replay = async () => {
      for (const message of [...queue]) {
        await handler(unwrap(message) as never);
        queue.delete(message);
      }
    };
    await person.follow([replay, replay]);
    await stop();
    await replay();
    world.check(unreported.size === 0, 'an event is lost');
  },
);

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

procedure(
  "a redrive of a FIFO queue's dead letters keeps the last address",
  {
    sections: ['docs/reference/transactions.md#Keep the order of a FIFO queue'],
    tables,
    faults: {},
    slowMs: 10_000,
    controls: [
      {
        edits: [{ find: 'return if `tx.get` finds a larger one', replace: '' }],
        violation: 'an older address has won',
      },
    ],
  },
  async ({ world, text, person, traffic }) => {
    const recipe = text.says('return if `tx.get` finds a larger one') ? NUMBERED : ORDERED;
    const moveInOrder = recipe({ console: QUIET });
    const db = transactions(world.process('mover').holdfast, { tables });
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
