import { expect, test } from 'vitest';
import { consumeInTransaction } from '../../../../lib/integrations/sqs/index.ts';
import { VirtualTable } from '../../../../lib/testing/index.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';
import { fifo, numbered, type Parcel, type Step, setUp, standard } from './set-up.ts';

const id = (parcel: Parcel) => parcel.id;
const WAY = 'consumeInTransaction';

/** Deploys a consumer with Lambda's default timeout, which waits, and stores each parcel. */
function deployWaiting(library: Library, waitMs: number) {
  const { deploy, items, log } = setUp(library);
  const { deliver } = deploy(({ shop, sleep }) => {
    const store = async (tx: Transaction, { id }: Parcel) => {
      await sleep(waitMs);
      tx.put('shop', { id });
    };
    return library.consumeInTransaction(shop, 'store', store, { id });
  }, 3_000);
  return { deliver, items, log };
}

test.each([standard, fifo])('ten messages on one item share a commit: %o', async (batchOf) => {
  const { table, deployList, effects } = setUp();
  const { deliver } = deployList(WAY);
  expect(await deliver(batchOf(numbered(10)))).toEqual({ failed: [], roundTrips: 3 });
  expect([effects(), table.capacity.bill().writeUnits]).toEqual([numbered(10), 22]);
  expect(await deliver(batchOf(numbered(10)))).toEqual({ failed: [], roundTrips: 1 });
});

test('a false condition holds back the rest of its FIFO group', async () => {
  const { deployList, effects } = setUp();
  const updateMissing: Step = ({ id }, _, tx) => {
    if (id === 'a2') tx?.update('shop', { id: 'missing' }, { add: { cents: 1 } });
  };
  const { failed } = await deployList(WAY, updateMissing).deliver(fifo(['a1', 'a2', 'a3', 'b1']));
  expect([failed, effects()]).toEqual([
    [1, 2],
    ['a1', 'b1'],
  ]);
});

guarantee(
  'each run of a callback gets the message as it was sent',
  { without: 'sqs-runs-share-a-message' },
  async (library) => {
    const { deploy, items } = setUp(library);
    let runs = 0;
    const addPostage = async (tx: Transaction, parcel: Required<Parcel>) => {
      runs += 1;
      parcel.cents += 50;
      if (!(await tx.get('shop', { id: parcel.id }))) tx.put('shop', { ...parcel });
    };
    const { deliver } = deploy(({ shop }) =>
      library.consumeInTransaction(shop, 'store', addPostage, { id }),
    );
    await deliver(standard(numbered(4).map((id) => ({ id, cents: 100 }))));
    expect(runs).toBeGreaterThan(4);
    return `${items().map(({ cents }) => cents)}` === '150,150,150,150';
  },
);

const hangAt =
  (hanging: string): Step =>
  ({ id }) =>
    id === hanging ? new Promise(() => {}) : undefined;

guarantee(
  'a hanging callback fails alone, and the others still share a commit',
  { without: { 'sqs-slow-callback-awaited': 'othersCommit' } },
  async (library) => {
    const { table, deployList, effects, log } = setUp(library);
    const { failed } = await deployList(WAY, hangAt('p5')).deliver(standard(numbered(10)));
    return {
      othersCommit: effects().length === 9,
      failsAlone: `${failed}` === '5',
      isNamed: /^ship\/p5: /.test(log.join()),
      shareACommit: table.capacity.bill().writeUnits < 25,
    };
  },
);

test('a hanging callback holds back the rest of its FIFO group, and not its beginning', async () => {
  const { deployList, effects } = setUp();
  const { failed } = await deployList(WAY, hangAt('a3')).deliver(fifo(['a1', 'a2', 'a3', 'a4']));
  expect([failed, effects()]).toEqual([
    [2, 3],
    ['a1', 'a2'],
  ]);
});

guarantee(
  'a hundred slow callbacks all commit within three seconds',
  { without: 'sqs-slow-callbacks-found-in-turn' },
  async (library) => {
    const warnings = captureWarnings();
    const { deliver, items } = deployWaiting(library, 1_000);
    await deliver(standard(numbered(100)));
    expect(warnings).toEqual([]);
    return items().length === 100;
  },
);

test('slow callbacks of a FIFO group on one item commit in order', async () => {
  const { deployList, effects } = setUp();
  const { deliver } = deployList(WAY, (_, { sleep }) => sleep(300));
  const ids = [...numbered(3, 'a'), ...numbered(3, 'b')];
  expect((await deliver(fifo(ids))).failed).toEqual([]);
  expect(effects().toSorted((a, b) => a.charCodeAt(0) - b.charCodeAt(0))).toEqual(ids);
});

guarantee(
  'after a timeout, only the messages that have not committed come again',
  { without: 'sqs-commits-reported-at-the-end' },
  async (library) => {
    const { deliver, items, log } = deployWaiting(library, 80);
    // The last message is a duplicate, which has no commit in the batch.
    await deliver(standard(['p49']));
    const { failed, error } = await deliver(standard(numbered(50)));
    if (error === undefined) expect(log).toEqual([expect.stringContaining('for lack of time')]);
    expect(items().length).toBeLessThan(50);
    return failed.length === 50 - items().length;
  },
);

guarantee(
  'a callback that fails like an outage, for a key of its own, fails alone',
  { without: 'sqs-own-outage-fails-the-batch' },
  async (library) => {
    const { table, deployList } = setUp(library);
    const other = table.process('other');
    other.network.onEvery({ kind: 'reject', reason: 'throttled' });
    const taking = other.holdfast.lock('hot').acquire({ timeoutMs: 1_000 });
    const error = await table.clock.run(taking.catch((thrown: unknown) => thrown));
    expect(error).toMatchObject({ code: 'store-unavailable' });
    const { deliver } = deployList(WAY, ({ id }) =>
      id === 'b' ? Promise.reject(error) : undefined,
    );
    return `${(await deliver(standard(['a', 'b', 'c']))).failed}` === '1';
  },
);

test('in an outage, every message comes again, and the log says why', async () => {
  const { deployList, log } = setUp();
  const { fn, deliver } = deployList(WAY);
  fn.network.isolate();
  expect(await deliver(standard(['a', 'b']))).toMatchObject({ failed: [0, 1] });
  expect(log.join()).toContain('store-unavailable');
});

test('the instance in place of its transactions is refused', () => {
  const { holdfast } = new VirtualTable().process('consumer');
  const create = () => consumeInTransaction(holdfast as never, 'store', () => {});
  expect(create).toThrow('the result of transactions(');
});
