import { claims } from '../../../lib/api/recipes.ts';
import { config } from '../../../lib/config/index.ts';
import { decodeItem, encodeItem } from '../../../lib/core/table/codec.ts';
import { Holdfast, isHoldfastError } from '../../../lib/index.ts';
import { names, sequence } from '../../../lib/naming/index.ts';
import { MemoryEngine } from '../../../lib/testing/index.ts';
import type { World } from '../world.ts';
import { procedure } from './procedure.ts';
import { Servers } from './servers.ts';

/** Takes a backup of Holdfast's table. The result restores it. */
function backUp({ table }: World): () => void {
  const { tables } = table.engine;
  const items = tables.itemsOf('memory');
  return () => {
    tables.clear();
    for (const item of items) tables.write({ kind: 'put', table: 'memory', item });
  };
}

function ignoreNameTaken(error: unknown): undefined {
  if (!isHoldfastError(error, 'name-taken')) throw error;
}

procedure(
  'after the checklist of a restore, no name and no claim has two owners',
  {
    sections: ['docs/restore.md#5. Check what else was undone'],
    faults: {},
    slowMs: 10_000,
    controls: [
      {
        edits: [{ find: 'claim or release them again', replace: '' }],
        violation: 'a name has two owners',
      },
      { edits: [{ find: 'is missing, so take it again', replace: '' }], violation: 'two jobs run' },
      {
        edits: [{ find: ', and then start the applications', replace: '' }],
        violation: 'two jobs run',
      },
    ],
  },
  async ({ world, text, person, traffic }) => {
    const leaseMs = 3_600_000;
    const restore = backUp(world);
    const servers = new Servers(world, undefined);
    // The application's own data, which the restore leaves alone.
    const owners = new Map<string, string>();
    const jobs = new Map<string, string>();
    const stop = traffic(2_000, (index) =>
      servers.serve(async (holdfast) => {
        const [name, owner] = [`name-${index % 3}`, `user-${index}`];
        if (await names(holdfast, 'users').claim(name, { owner }).catch(ignoreNameTaken)) {
          world.check(!owners.has(name), 'a name has two owners');
          owners.set(name, owner);
        }
        if ((await claims(holdfast, name).tryAcquire({ owner, leaseMs })).acquired) {
          world.check(!jobs.has(name), 'two jobs run');
          jobs.set(name, owner);
        }
      }),
    );
    await world.sleep(10_000);
    await servers.stop();
    restore();
    if (!text.says('and then start the applications')) servers.start(undefined);
    const operator = world.observer();
    const claimNames = async () => {
      if (!text.says('claim or release them again')) return;
      for (const [name, owner] of owners) await names(operator, 'users').claim(name, { owner });
    };
    const takeClaims = async () => {
      if (!text.says('is missing, so take it again')) return;
      for (const [name, owner] of jobs) await claims(operator, name).tryAcquire({ owner, leaseMs });
    };
    if (await person.follow([claimNames, takeClaims])) servers.start(undefined);
    await world.sleep(10_000);
    await stop();
  },
);

procedure(
  'after a restore, a subscriber that stores sequence numbers sees new changes',
  {
    sections: ['docs/reference/events.md#Duplicates and order'],
    faults: {},
    controls: [
      {
        edits: [{ find: 'let your subscribers finish their retries', replace: '' }],
        violation: 'a change is ignored',
      },
    ],
  },
  async ({ world, text, person }) => {
    let stored: { sequence: number; value: number } | undefined;
    const events: Promise<void>[] = [];
    // As in the fan-out, an event's sequence is the revision of the document's head.
    const publish = async (value: number, retryMs = 0) => {
      await config<number>(world.observer(), 'limits').publish(value);
      const rows = world.table.engine.tables
        .itemsOf('memory')
        .map((row) => decodeItem(row, Number));
      const sequence = Number(rows.find(({ sk }) => sk === 'head')?.revision);
      const deliver = () => {
        if (stored === undefined || stored.sequence < sequence) stored = { sequence, value };
      };
      events.push(world.sleep(retryMs).then(deliver));
    };
    await publish(1);
    const restore = backUp(world);
    await publish(2);
    await publish(3, world.random.between(0, 120_000));
    restore();
    const deleteStored = async () => {
      if (text.says('finish their retries')) await Promise.all(events);
      stored = undefined;
    };
    await person.follow([deleteStored]);
    await publish(4);
    await Promise.all(events);
    world.check(stored?.value === 4, 'a change is ignored');
  },
);

procedure(
  'the advice of row-invalid repeats no number, and gives no lock two holders',
  {
    sections: ['docs/errors.md#Setup'],
    faults: {},
    slowMs: 10_000,
    controls: [
      {
        edits: [
          {
            find: 'move that application to another table',
            replace: 'give Holdfast its own table',
          },
        ],
        violation: 'a number repeats',
      },
      { edits: [{ find: 'stop your processes,', replace: '' }], violation: 'two holders' },
      { edits: [{ find: 'as after a restore', replace: '' }], violation: 'a number repeats' },
    ],
  },
  async ({ world, text, person, traffic }) => {
    const { clock, engine } = world.table;
    const empty = world.table.connect({ engine: new MemoryEngine({ clock }) });
    const onEmptyTable = new Holdfast({
      engine: empty.network,
      clock: empty.clock,
      random: empty.random,
    });
    const servers = new Servers(world, 'shared table');
    const numbers = new Set<number>();
    const refused = new Set<unknown>();
    let holders = 0;
    const invoices = (holdfast: Holdfast) => sequence(holdfast, 'invoices', { ordered: true });
    const takeNumber = async (holdfast: Holdfast) => {
      const number = await invoices(holdfast).next();
      world.check(!numbers.has(number), 'a number repeats');
      numbers.add(number);
    };
    const runImport = async (holdfast: Holdfast) => {
      const result = await holdfast.lock('import').tryAcquire();
      if (!result.acquired) return;
      holders += 1;
      world.check(holders === 1, 'two holders');
      await world.sleep(40_000);
      holders -= 1;
      await result.hold.release();
    };
    const stop = traffic(2_000, (index) => {
      const work = index % 2 === 0 ? takeNumber : runImport;
      return servers
        .serve((holdfast, table) => work(table === 'own table' ? onEmptyTable : holdfast))
        .catch((error: unknown) => {
          // DynamoDB refuses a sequence's write alike if `next` is no number or too large.
          const code = work === takeNumber ? 'sequence-exhausted' : 'row-invalid';
          if (!isHoldfastError(error, code)) throw error;
          refused.add(work);
        });
    });
    await world.sleep(10_000);
    // The other application has attributes with the same names.
    const damaged = engine.tables
      .itemsOf('memory')
      .map((item) => decodeItem(item, Number))
      .filter(({ sk }) => sk === 'sequence' || sk === 'hold#lock')
      .map(({ pk, sk }) => ({ table: 'memory', key: encodeItem({ pk, sk }) }));
    const change = {
      update: 'SET revision = :text, #next = :text',
      names: { '#next': 'next' },
      values: encodeItem({ ':text': 'draft' }),
    };
    for (const item of damaged) engine.tables.write({ kind: 'update', ...item, ...change });
    await world.sleep(15_000);
    world.check(refused.size === 2, 'no error');

    const repair = async () => {
      if (text.says('stop your processes')) await servers.stop();
      for (const item of damaged) engine.tables.write({ kind: 'delete', ...item });
      const next = Math.max(...numbers) + 1;
      if (text.says('as after a restore')) await invoices(world.observer()).advanceTo(next);
      servers.start('shared table');
    };
    const isMoved = text.says('give Holdfast its own table');
    await person.follow([isMoved ? () => servers.deploy('own table') : repair]);
    await world.sleep(10_000);
    await stop();
  },
);
