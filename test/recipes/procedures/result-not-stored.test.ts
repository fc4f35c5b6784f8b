import { once } from '../../../lib/api/once.ts';
import { isHoldfastError } from '../../../lib/index.ts';
import { message, row } from '../passage.ts';
import { procedure } from './procedure.ts';

const ROW = row(
  'docs/errors.md',
  '`result-not-stored`',
  `
| \`result-not-stored\` | the callback of \`once\` succeeded and won't run again until the key expires, but its result can't be converted to JSON, or exceeds 300 KB | keep the key, and treat this error as success. For later keys, return JSON or pass \`ignoreResult\` |
`,
);
const ERROR = message(
  'the error result-not-stored',
  `
ResultNotStoredError: once 'charge/-1': the function succeeded, but its result can't be stored
(Converting circular structure to JSON --> starting at object with constructor 'Object' | property
'request' -> object with constructor 'Object' --- property 'response' closes the circle). The work
is done, so keep the key, and treat this error as success. For later keys, return JSON or pass
ignoreResult
`,
);

procedure(
  'the answer to `result-not-stored` charges each card once',
  {
    passages: [ROW, ERROR],
    faults: {},
    slowMs: 10_000,
    controls: [
      { variation: 'uses a new key', violation: 'a card is charged twice' },
      { variation: 'treats the error as a failure', violation: 'a sender retries forever' },
    ],
  },
  async ({ world, text, person, traffic, varies }) => {
    const { holdfast } = world.process('shop');
    const charged = new Set<number>();
    /** Like an SDK's response, the result has a cycle. */
    const charge = (order: number) => {
      world.check(!charged.has(order), 'a card is charged twice');
      charged.add(order);
      const response = { id: `charge-${order}` };
      return Object.assign(response, { request: { response } });
    };
    const broken = (order: number): Promise<unknown> =>
      once(holdfast, `charge/${order}`, () => charge(order));
    text.read(ERROR, await broken(-1).then(String, String));
    const prefix = varies('uses a new key') ? 'charge-2' : 'charge';
    const repaired = (order: number) =>
      once(holdfast, `${prefix}/${order}`, () => charge(order).id).catch((error: unknown) => {
        const isSuccess = !varies('treats the error as a failure');
        if (!isSuccess || !isHoldfastError(error, 'result-not-stored')) throw error;
      });

    let fleet = [broken];
    const unanswered = new Set([-1]);
    const send = (order: number) =>
      world.random
        .pick(fleet)(order)
        .then(
          () => unanswered.delete(order),
          () => unanswered.add(order),
        );
    const stop = traffic(3_000, (order) =>
      Promise.all([send(order), send(world.random.pick([-1, ...unanswered]))]),
    );
    await person.follow([
      { run: () => (fleet = [broken, repaired]), undo: () => (fleet = [broken]) },
      { run: () => (fleet = [repaired]), undo: () => (fleet = [broken, repaired]) },
    ]);
    await stop();
    fleet = [repaired];
    await Promise.all(Array.from(unanswered, send));
    world.check(unanswered.size === 0, 'a sender retries forever');
  },
);
