import { once, onceControl } from '../../../lib/api/once.ts';
import { type Job, schedule, scheduleControl } from '../../../lib/api/schedule.ts';
import { decodeItem, encodeItem } from '../../../lib/core/table/codec.ts';
import type { Timer } from '../../../lib/core/util/clock.ts';
import { type Holdfast, isHoldfastError } from '../../../lib/index.ts';
import { type Transactions, transactions } from '../../../lib/transaction/index.ts';
import { findRecipe } from '../load.ts';
import { procedure } from './procedure.ts';
import { Servers } from './servers.ts';

type Run = (
  holdfast: Holdfast,
  key: string,
  fingerprint: object,
  work: () => void,
) => Promise<unknown>;

const RUNS: Record<string, Run> = {
  once: (holdfast, key, fingerprint, work) => once(holdfast, key, work, { fingerprint }),
  transact: (holdfast, key, fingerprint, work) =>
    transactions(holdfast, { tables: { orders: ['id'] } }).transact(
      (tx) => {
        tx.put('orders', { id: key });
        tx.onCommit(work);
      },
      { key, fingerprint },
    ),
};

for (const [name, run] of Object.entries(RUNS)) {
  procedure(
    `the advice of fingerprint-mismatch from ${name} repeats no request`,
    {
      sections: ['docs/errors.md#Jobs'],
      tables: { orders: ['id'] },
      faults: {},
      slowMs: 5_000,
      controls: [
        {
          edits: [{ find: 'only for a new request', replace: 'for a new payload' }],
          violation: 'charged twice',
        },
      ],
    },
    async ({ world, text, person, traffic }) => {
      // The new version adds a field to the payload, so its retries of older requests differ.
      const servers = new Servers<object>(world, {});
      const charged = new Set<number>();
      const request = (id: number) =>
        servers.serve(async (holdfast, added) => {
          const charge = () => {
            world.check(!charged.has(id), 'charged twice');
            charged.add(id);
          };
          await run(holdfast, `order/${id}`, { id, ...added }, charge).catch((error: unknown) => {
            if (!isHoldfastError(error, 'fingerprint-mismatch')) throw error;
            const advice = [text.read(error.message), text.line('`fingerprint-mismatch`')];
            if (advice.every((words) => words.includes('only for a new request'))) return;
            return run(holdfast, `order/${id}/2`, { id, ...added }, charge);
          });
        });
      const stop = traffic(6_000, async (id) => {
        await request(id);
        await world.sleep(20_000);
        await request(id);
      });
      await world.sleep(10_000);
      const deploy = () => servers.deploy({ currency: 'EUR' });
      await person.follow([{ run: deploy, undo: () => servers.deploy({}) }]);
      await stop();
    },
  );
}

procedure(
  "the refusal to forget a transaction's key doesn't apply it again",
  {
    sections: [],
    tables: { accounts: ['id'] },
    faults: {},
    slowMs: 10_000,
    controls: [
      {
        edits: [
          {
            find: 'It has committed, so a new key would apply it again.',
            replace: 'Use a new key.',
          },
        ],
        violation: 'applied twice',
      },
    ],
  },
  async ({ world, person, traffic }) => {
    const bank = transactions(world.process('bank').holdfast, { tables: { accounts: ['id'] } });
    const pay = (key: string) =>
      bank.transact((tx) => tx.update('accounts', { id: 'ada' }, { add: { cents: 5 } }), { key });
    await pay('payout/7');
    const stop = traffic(5_000, () => pay('payout/7'));
    await person.follow([
      async () => {
        const { text } = await person.type('holdfast forget once payout/7');
        if (text.includes('Use a new key')) await pay('payout/7/2');
      },
    ]);
    await stop();
    const [account] = await bank.read([['accounts', { id: 'ada' }]]);
    world.check(account?.cents === 5, 'applied twice');
  },
);

const PERIOD_MS = 120_000;

procedure(
  'the advice of attempts-exhausted finishes the run, and repeats none of its effects',
  {
    sections: ['docs/errors.md#Jobs'],
    faults: {},
    controls: [
      {
        edits: [{ find: "call your code with the failed run's `dueAt`", replace: '' }],
        violation: 'paid twice',
      },
      {
        edits: [{ find: 'pause the job instead, wait until it is idle, and ', replace: '' }],
        violation: 'two runs overlap',
      },
    ],
  },
  async ({ world, text, person }) => {
    // The provider ignores a repeated idempotency key, so the job is safe to restart.
    const payouts = new Map<string, string>();
    const pay = (seller: string, dueAt: number) =>
      payouts.set(`${seller}/${dueAt}`, `${seller}/${Math.floor(dueAt / PERIOD_MS)}`);
    let running = 0;
    const payAll = async (dueAt: number) => {
      running += 1;
      world.check(running === 1, 'two runs overlap');
      await world.sleep(50_000);
      for (const seller of ['ada', 'bob']) pay(seller, dueAt);
      running -= 1;
    };
    let message = '';
    const onError = (error: unknown) => {
      if (isHoldfastError(error, 'attempts-exhausted')) message = error.message;
    };
    const start = (holdfast: Holdfast, job: Job) =>
      schedule(holdfast, 'payouts', '*/2 * * * *', job, { attempts: 1, onError });
    const crashing = world.process('crashing');
    await new Promise<void>((crashed) =>
      start(crashing.holdfast, (_, dueAt) => {
        pay('ada', dueAt);
        crashing.kill();
        crashed();
        return new Promise(() => {});
      }),
    );
    start(world.process('fixed').holdfast, (_, dueAt) => payAll(dueAt));
    await world.sleep(50_000);

    const dueAt = Date.parse(/due at (\S+Z)/.exec(message)?.[1] ?? '');
    const control = scheduleControl(world.observer(), 'payouts');
    const byHand = async () => {
      if (text.says('wait until it is idle')) {
        await control.pause();
        while ((await control.history()).some(({ outcome }) => outcome === 'running')) {
          await world.sleep(5_000);
        }
      }
      await payAll(dueAt);
      await control.resume();
    };
    await person.hesitate();
    await person.follow([text.says("with the failed run's") ? byHand : () => control.runNow()]);
    await world.sleep(PERIOD_MS);
    const paid = [...payouts.values()];
    world.check(new Set(paid).size === paid.length, 'paid twice');
    world.check(paid.includes(`bob/${dueAt / PERIOD_MS}`), 'never paid');
  },
);

procedure(
  'the advice of HOLDFAST_RETURNED_AFTER_ABORT finishes work that is safe to repeat, and no other',
  {
    sections: ['docs/errors.md#Warnings'],
    faults: {},
    slowMs: 10_000,
    controls: [
      {
        edits: [
          {
            find: 'If the whole work is safe to repeat',
            replace: 'To repeat the interrupted work',
          },
        ],
        violation: 'mailed twice',
      },
    ],
  },
  async ({ world, text, person, traffic }) => {
    const [thumbnails, mails] = [new Set<number>(), [] as number[]];
    const steps = {
      thumbnails: (index: number) => thumbnails.add(index),
      mails: (index: number) => mails.push(index),
    };
    const runAll = (holdfast: Holdfast) =>
      Promise.all(
        Object.entries(steps).map(([key, step]) =>
          once(holdfast, key, async ({ signal }) => {
            for (let index = 0; index < 3 && !signal.aborted; index += 1) {
              step(index);
              await world.sleep(1_000);
            }
          }),
        ),
      );
    const first = world.process('first').holdfast;
    const interrupted = runAll(first).catch(() => {});
    await world.sleep(500);
    await Promise.all([first.close(), interrupted]);

    const { holdfast } = world.process('second');
    const stop = traffic(5_000, () => runAll(holdfast));
    const keys = text.says('is safe to repeat') ? ['thumbnails'] : Object.keys(steps);
    const forget = (key: string) => onceControl(world.observer(), key).forget();
    await person.follow([() => Promise.all(keys.map(forget))]);
    await stop();
    await runAll(holdfast);
    world.check(thumbnails.size === 3, 'the work stays unfinished');
    world.check(new Set(mails).size === mails.length, 'mailed twice');
  },
);

procedure(
  'a run that has outlived its time limit overwrites no later run',
  {
    sections: ['docs/reference/holds.md#A maximum time for a job'],
    tables: { reports: ['id'] },
    faults: {},
    slowMs: 30_000,
    controls: [
      { edits: [{ find: 'fence its writes', replace: '' }], violation: 'an older report stays' },
    ],
  },
  async ({ world, text, person }) => {
    type Limit = (signal: AbortSignal, ms: number, work: () => Promise<void>) => Promise<void>;
    const { holdfast, clock } = world.process('worker');
    const withTimeLimit = findRecipe<Limit>(['withTimeLimit'])({
      setTimeout: (callback: () => void, ms: number) => clock.startTimer(ms, callback),
      clearTimeout: (timer: Timer) => timer.cancel(),
    });
    const db = transactions(holdfast, { tables: { reports: ['id'] } });
    const runs: Promise<unknown>[] = [];
    let newest = 0;
    const job: Job = (hold, dueAt) =>
      withTimeLimit(hold.signal, 10_000, async () => {
        // The first run ignores its signal, and wakes up after the next one.
        const run = (async () => {
          if (runs.length === 0) await world.sleep(65_000).then(() => person.hesitate());
          await db.transact((tx) => {
            if (text.says('fence its writes')) tx.guard(hold);
            tx.put('reports', { id: 'latest', dueAt });
          });
          newest = Math.max(newest, dueAt);
        })();
        runs.push(run.catch(() => {}));
        await run;
      });
    const running = schedule(holdfast, 'report', '* * * * *', job, { onError() {} });
    await world.sleep(65_000);
    await Promise.all(runs);
    await running.stop();
    const [report] = await db.read([['reports', { id: 'latest' }]]);
    world.check(report?.dueAt === newest, 'an older report stays');
  },
);

procedure(
  'a paused job that is resumed and deleted makes up no run after a rollback',
  {
    sections: ['UPGRADING.md'],
    faults: {},
    slowMs: 30_000,
    controls: [
      {
        edits: [{ find: 'so resume it first', replace: '' }],
        violation: 'the job stays paused',
      },
    ],
  },
  async ({ world, text, person }) => {
    const dueTimes: number[] = [];
    const deploy = () => {
      const { holdfast } = world.process('service');
      schedule(holdfast, 'report', '* * * * *', (_, dueAt) => dueTimes.push(dueAt));
      return holdfast;
    };
    const service = deploy();
    await world.sleep(65_000);
    await person.type('holdfast schedule pause report');
    await service.close();
    const pausedAt = world.table.clock.wallMs();
    await world.sleep(180_000);
    const resumedAt = world.table.clock.wallMs();
    const resume = () => person.type('holdfast schedule resume report');
    await person.follow([
      ...(text.says('so resume it first') ? [resume] : []),
      () => person.type('holdfast schedule delete report'),
    ]);
    deploy();
    await world.sleep(65_000);
    const isMadeUp = dueTimes.some((dueAt) => dueAt > pausedAt && dueAt < resumedAt);
    world.check(!isMadeUp && new Set(dueTimes).size === dueTimes.length, 'a run too many');
    world.check(Math.max(...dueTimes) >= resumedAt, 'the job stays paused');
  },
);

procedure(
  'replacing the handler of a FIFO queue applies no redelivered message again',
  {
    sections: ['docs/reference/transactions.md#Keep the order of a FIFO queue'],
    tables: { customers: ['id'] },
    faults: {},
    slowMs: 5_000,
    controls: [{ edits: [{ find: '`move/$', replace: '`address/$' }], violation: 'applied twice' }],
  },
  async ({ world, text, person, traffic }) => {
    type Move = { moveId: string; customer: string; address: string };
    type Handler = (db: Transactions, moves: Move[], check: () => unknown) => Promise<unknown>;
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
      const deliver = async () => {
        await servers.serve((holdfast, handle) =>
          handle(transactions(holdfast, { tables: { customers: ['id'] } }), [move], () => {}),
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
