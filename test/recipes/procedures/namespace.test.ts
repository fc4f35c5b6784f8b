import { vi } from 'vitest';
import { once } from '../../../lib/api/once.ts';
import { Holdfast } from '../../../lib/index.ts';
import { sequence } from '../../../lib/naming/index.ts';
import { procedure } from './procedure.ts';

/** The library emits each message once in a process, so each run needs another namespace. */
let runs = 0;

/** Causes the warning. The instance sends no request. */
async function ignoreNamespace(namespace: string): Promise<void> {
  vi.stubEnv('HOLDFAST_TABLE', 'coordination');
  vi.stubEnv('HOLDFAST_NAMESPACE', namespace);
  vi.stubEnv('AWS_ENDPOINT_URL', 'http://127.0.0.1:1');
  try {
    await new Holdfast({ table: 'coordination' }).close();
  } finally {
    vi.unstubAllEnvs();
  }
}

procedure(
  'the answer to HOLDFAST_NAMESPACE_IGNORED keeps the data',
  {
    sections: ['docs/errors.md'],
    faults: {},
    slowMs: 5_000,
    controls: [
      {
        edits: [
          {
            find: "pass `namespace: 'default'` to keep your data",
            replace: 'pass `namespace` too',
          },
        ],
        violation: 'a number repeats',
      },
      {
        edits: [{ find: 'to keep its data', replace: 'to stay, or the other one to move' }],
        violation: 'a request runs twice',
      },
    ],
  },
  async ({ world, text, person, traffic, warnings }) => {
    runs += 1;
    const ignored = `photos-${runs}`;
    await world.table.clock.standStill(() => ignoreNamespace(ignored));
    const advice = [text.read(`${warnings.at(-1)}`), text.line('`HOLDFAST_NAMESPACE_IGNORED`')];
    const [kept, other] = advice.map((each) => /namespace: '(\w+)'`? to keep/.exec(each)?.[1]);
    const namespace = kept === other ? kept : ignored;

    const before = world.table.process('before').holdfast;
    const after = world.table.process('after', { namespace }).holdfast;
    const [numbers, orders] = [new Set<number>(), new Set<number>()];
    const place = (holdfast: Holdfast, order: number) =>
      once(holdfast, `order/${order}`, async () => {
        const number = await sequence(holdfast, 'orders').next();
        world.check(!numbers.has(number), 'a number repeats');
        world.check(!orders.has(order), 'a request runs twice');
        numbers.add(number);
        orders.add(order);
      });
    let fleet = [before];
    const stop = traffic(1_000, (index) => place(world.random.pick(fleet), Math.floor(index / 2)));
    await person.follow([
      { run: () => (fleet = [before, after]), undo: () => (fleet = [before]) },
      { run: () => (fleet = [after]), undo: () => (fleet = [before, after]) },
    ]);
    await stop();
  },
);
