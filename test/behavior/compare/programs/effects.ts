/** Programs whose effect must happen once for each arrival. */
import { decodeItem } from '../../../../lib/core/table/codec.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { CROWD, drawWorkMs, type Program, program } from '../program.ts';
import { TABLES, type World } from '../world.ts';

/** Returns a function that checks that each id gets one number, and no number has two ids. */
function checkNumbers(world: World): (id: string, number: string) => void {
  const numbers = new Map<string, string>();
  return (id, number) => {
    world.trace.note(`${id} gets`, number);
    const earlier = numbers.get(id);
    if (earlier === undefined && world.count(number) > 1) world.tally.wrong += 1;
    if (earlier !== undefined && earlier !== number) world.tally.twice += 1;
    numbers.set(id, number);
  };
}

async function drawNumber(tx: Transaction, id: string): Promise<string> {
  const count = Number((await tx.get('items', { id }))?.count ?? 0);
  tx.put('items', { id, count: count + 1 });
  return `${id}/${count}`;
}

function transacting({ isKeyed }: { isKeyed: boolean }): Program {
  return program({
    isRedelivered: isKeyed,
    crowd: { ...CROWD, callsMax: 100 },
    draw: (dice) => ({ keys: dice.logInteger(1, 50) }),
    deploy(world) {
      const assign = checkNumbers(world);
      return {
        start({ holdfast }) {
          const shop = world.lib.transactions(holdfast, { tables: TABLES });
          return async ({ id, key }, options) => {
            const keyed = { ...options, ...(isKeyed && { key: id }) };
            assign(id, (await shop.transact((tx) => drawNumber(tx, key), keyed)).value);
          };
        },
      };
    },
  });
}

export const EFFECTS = {
  once: program({
    isRedelivered: true,
    crowd: { ...CROWD, share: 0.3, gapMinMs: 20 },
    draw: (dice, load) => ({ workMs: drawWorkMs(dice, load) }),
    deploy: (world, { workMs }) => ({
      start:
        ({ holdfast, clock }) =>
        ({ id }, options) => {
          const pay = async () => {
            await sleep(clock, workMs);
            if (world.count(id) > 1) world.tally.twice += 1;
          };
          return world.lib.once(holdfast, id, pay, options);
        },
    }),
  }),
  onReplay: program({
    isRedelivered: true,
    callsMax: 20,
    draw: (dice, load) => ({ keys: dice.logInteger(1, 10), workMs: drawWorkMs(dice, load) }),
    deploy: (world, { workMs }) => ({
      start:
        ({ holdfast, clock }) =>
        ({ id, key }, options) => {
          const pay = async () => {
            await sleep(clock, workMs);
            if (world.count(key) > 1) world.tally.twice += 1;
            return id;
          };
          const onReplay = async (...given: unknown[]) => {
            world.trace.note(`${id} replays`, given);
            await sleep(clock, 10);
            if (world.count('replays') === 3) throw new Error('the callback has failed');
          };
          return world.lib.once(holdfast, key, pay, { ...options, onReplay });
        },
    }),
  }),
  /** A run fails or crashes in another process. Every other key is cleared before its retry. */
  unfinished: program({
    spanMaxMs: 10_000,
    callsMax: 4,
    draw: (dice) => ({ crashes: dice.chance(0.5) }),
    deploy: (world, { crashes }) => ({
      start:
        ({ holdfast, clock }) =>
        async ({ id }, options) => {
          const { lib, trace } = world;
          const other = world.startService(`first/${id}`);
          const pay = async () => {
            if (crashes) other.kill();
            await sleep(other.clock, 10);
            throw new Error('the provider is down');
          };
          lib.once(other.holdfast, id, pay, { leaseMs: 3_000 }).catch(() => undefined);
          await sleep(clock, 5_000);
          const control = lib.onceControl(holdfast, id);
          const clear = () => control.forget({ ...options, unfinished: true });
          trace.note(`${id} sees`, await control.status(options));
          if (world.count('retries') % 2 === 0) trace.note(`${id} clears`, await clear());
          await lib.once(
            holdfast,
            id,
            (run) => trace.note(`${id} follows`, run.earlierRun),
            options,
          );
          return clear();
        },
    }),
  }),
  /** An operator clears a key whose retries keep failing, and misspells the option after a success. */
  busyForget: program({
    spanMaxMs: 10_000,
    callsMax: 2,
    draw: (dice, { wayMs }) => ({ afterMs: wayMs * dice.logUniform(12, 40) }),
    deploy: (world, { afterMs }) => ({
      start:
        ({ holdfast, clock }) =>
        async ({ id }, options) => {
          const { lib, trace } = world;
          const other = world.startService(`retries/${id}`);
          const connect = () => Promise.reject(new AggregateError([new Error('no route')]));
          const retry = async () => {
            for (let round = 0; round < 8; round += 1) {
              await lib
                .once(other.holdfast, id, connect, { keepMs: 60_000 })
                .catch(() => undefined);
            }
          };
          void retry();
          await sleep(clock, afterMs);
          const control = lib.onceControl(holdfast, id);
          trace.note(`${id} clears`, await control.forget({ ...options, unfinished: true }));
          await sleep(clock, 1_000);
          trace.note(`${id} sees`, await control.status({ ...options, content: true }));
          await lib.once(holdfast, id, () => 'paid', options);
          return control.forget(options);
        },
    }),
  }),
  /** The error of a run never reaches the table, so only its release keeps the failure on record. */
  unstoredFailure: program({
    spanMaxMs: 10_000,
    callsMax: 1,
    draw: () => ({}),
    deploy: (world) => ({
      start:
        ({ holdfast, clock }) =>
        async ({ id }, options) => {
          const other = world.startService(`first/${id}`);
          const hasError = (call: object) => JSON.stringify(call).includes('no route');
          world.networks.at(-1)?.onEvery({ kind: 'drop' }, hasError);
          const connect = () => Promise.reject(new Error('no route'));
          await world.lib.once(other.holdfast, id, connect, { keepMs: 1_000 }).catch(String);
          await sleep(clock, 5_000);
          return world.lib.onceControl(holdfast, id).status(options);
        },
    }),
  }),
  transact: transacting({ isKeyed: false }),
  keyedTransact: transacting({ isKeyed: true }),
  groupCommit: program({
    isRedelivered: true,
    callsMax: 4,
    draw: (dice, load) => ({
      keys: dice.logInteger(1, 50),
      records: dice.logInteger(2, 30),
      workMs: dice.chance(0.5) ? drawWorkMs(dice, load) : 0,
    }),
    deploy(world, { keys, records, workMs }, { rounds, burst }) {
      const assign = checkNumbers(world);
      return {
        start({ holdfast, clock }) {
          const shop = world.lib.transactions(holdfast, { tables: TABLES });
          return async ({ id, key }, options) => {
            const ids = Array.from({ length: records }, (_, index) => `${id}/${index}`);
            const store = async (tx: Transaction) => {
              if (workMs > 0) await sleep(clock, workMs);
              return drawNumber(tx, key);
            };
            const results = await shop.transactAllSettled(ids, store, {
              ...options,
              key: (each) => each,
            });
            for (const [index, result] of results.entries()) {
              if (result.status === 'rejected') throw result.reason;
              assign(`${id}/${index}`, result.value.value);
            }
          };
        },
        async finish() {
          world.tally.missed = rounds * burst * records;
          for (let index = 0; index < keys; index += 1) {
            const key = { id: { S: `key-${index}` } };
            const found = await world.table.engine.get({ table: 'items', key, consistent: true });
            if (found.kind === 'found') world.tally.missed -= Number(decodeItem(found.item).count);
          }
        },
      };
    },
  }),
  sequence: program({
    crowd: CROWD,
    draw: () => ({}),
    deploy(world) {
      const assign = checkNumbers(world);
      return {
        start({ holdfast }) {
          const invoices = world.lib.sequence(holdfast, 'invoices');
          return async ({ id }, options) => assign(id, `${await invoices.next(options)}`);
        },
      };
    },
  }),
  orderedSequence: program({
    crowd: CROWD,
    draw: () => ({}),
    deploy(world) {
      const assign = checkNumbers(world);
      let highest = -Infinity;
      return {
        start({ holdfast }) {
          const tickets = world.lib.sequence(holdfast, 'tickets', { ordered: true });
          return async ({ id }, options) => {
            const highestBefore = highest;
            const number = await tickets.next(options);
            if (number < highestBefore) world.tally.wrong += 1;
            highest = Math.max(highest, number);
            assign(id, `${number}`);
          };
        },
      };
    },
  }),
  claim: program({
    isRedelivered: true,
    crowd: CROWD,
    draw: () => ({}),
    deploy: ({ lib }) => ({
      start:
        ({ holdfast }) =>
        ({ id }, options) =>
          lib.names(holdfast, 'users').claim(id, { ...options, owner: id }),
    }),
  }),
};
