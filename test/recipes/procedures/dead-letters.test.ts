import { onChanges } from '../../../functions/index.ts';
import { decodeItem } from '../../../lib/core/table/codec.ts';
import { type Transactions, transactions } from '../../../lib/transaction/index.ts';
import { findRecipe } from '../load.ts';
import { section } from '../passage.ts';
import { QUIET } from '../promise.ts';
import { procedure } from './procedure.ts';

type Message = Record<string, unknown>;

const REPLAY = section(
  "docs/reference/monitoring.md#Replay a subscriber's events",
  `
When the alarm \`SubscriberFailed\` fires, read the subscriber's logs to find the cause. Then take these steps for each message in
the subscriber's dead-letter queue. The replayed events arrive [out of order](events.md#duplicates-and-order).

1. Save the message's body as \`message.json\`.
2. Extract the event. Lambda wraps an event on which the function has failed, and \`onChanges\` silently ignores a wrapped event:

   \`\`\`sh
   jq '.requestPayload // .' message.json > event.json
   \`\`\`

3. Invoke the subscriber with the event:

   \`\`\`sh
   aws lambda invoke --function-name <subscriber> --payload fileb://event.json response.json
   \`\`\`

4. When the subscriber's logs show that it has handled the event, delete the message from the queue.
`,
);

procedure(
  "a replay of a subscriber's dead letters loses no event",
  {
    passages: [REPLAY],
    faults: {},
    slowMs: 10_000,
    controls: [
      {
        edits: [{ find: '.requestPayload // .', replace: '.' }],
        violation: 'an event is never handled',
      },
      { edits: [{ find: " // .'", replace: "'" }], violation: 'an event is never handled' },
      { variation: 'deletes without reading the logs', violation: 'an event is lost' },
    ],
  },
  async ({ world, text, person, traffic, varies }) => {
    const unreported = new Set<string>();
    let isFlaky = true;
    const handler = onChanges({
      'group.member-left': ({ member }) => {
        if (isFlaky && world.random.chance(0.2)) throw new Error('the pager is down');
        unreported.delete(member);
      },
    });
    const queue = new Map<string, Message>();
    const stop = traffic(2_000, (index) => {
      const member = `worker-${index}`;
      const detail = { v: 1, namespace: 'default', name: 'workers', member, cause: 'expired' };
      const event = { source: 'holdfast', 'detail-type': 'group.member-left', detail };
      unreported.add(member);
      // Lambda wraps an event on which the function has failed. EventBridge sends it as it is.
      const record = { requestContext: { condition: 'RetriesExhausted' }, requestPayload: event };
      queue.set(member, world.random.chance(0.5) ? record : event);
    });

    const [, filter = '.'] = /jq '(.*?)'/.exec(text.code('jq ')) ?? [];
    const unwrap = (message: Message) =>
      filter
        .split(' // ')
        .map((path) => (path === '.' ? message : message[path.slice(1)]))
        .find((value) => value !== undefined) ?? {};
    const replay = async () => {
      for (const [member, message] of [...queue]) {
        // The function's error doesn't fail `aws lambda invoke`.
        await handler(unwrap(message) as never).catch(() => {});
        if (!unreported.has(member) || varies('deletes without reading the logs'))
          queue.delete(member);
      }
    };
    await person.follow([replay, replay]);
    await stop();
    isFlaky = false;
    await replay();
    world.check(queue.size === 0, 'an event is never handled');
    world.check(unreported.size === queue.size, 'an event is lost');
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

const REDRIVE = section(
  'docs/reference/transactions.md#Keep the order of a FIFO queue',
  `
An input that fails doesn't stop the later ones. If a message that sets an address to A fails, and the next one sets it to B,
the redelivery of the first overwrites B. Reporting the second message as failed doesn't help, because its redelivery is a replay.

If the order matters, give each call only the first waiting message of each message group, and stop a group at its first failure.
Messages of different groups still share a commit:

[program 4931a327]

Each message of one group then needs a commit of its own, so this doesn't speed up a hot key. [The ticket
shop](../../examples/serverless/README.md#sell-in-a-rush) chooses speed over order: if a booking fails and is delivered again,
later bookings get their seats first.

> [!WARNING]
> If the queue has a dead-letter queue, a message that you redrive from there arrives after the customer's later moves, and would
> overwrite a newer address. To prevent that, have the sender number each customer's moves, and store the number with the address.
> In the callback, read the customer with \`tx.get\`, and return without a write if the stored number is larger than the message's.
`,
);

procedure(
  "a redrive of a FIFO queue's dead letters keeps the last address",
  {
    passages: [REDRIVE],
    tables,
    faults: {},
    slowMs: 10_000,
    controls: [{ variation: "doesn't number the moves", violation: 'an older address has won' }],
  },
  async ({ world, person, traffic, varies }) => {
    const recipe = varies("doesn't number the moves") ? ORDERED : NUMBERED;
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
