import { expect, it } from 'vitest';
import { Holdfast } from '../../../lib/index.ts';
import { intercept, VirtualTable } from '../../../lib/testing/index.ts';

it('a restarted process has to wait for its own old lease', async () => {
  const table = new VirtualTable();
  const worker = table.process('worker');
  await table.clock.run(worker.holdfast.lock('report').acquire({ leaseMs: 30_000 }));
  worker.clock.stop();

  const again = table.process('worker');
  await table.clock.run(again.holdfast.lock('report').acquire());
  expect(table.clock.monotonicMs()).toBeGreaterThan(30_000);
});

it('connects a process with a clock, a latency and an engine of its own', async () => {
  const table = new VirtualTable();
  const arrivalsMs: number[] = [];
  const engine = intercept(table.engine, (_, next) => {
    arrivalsMs.push(table.clock.monotonicMs());
    return next();
  });
  const latency = { fromMs: 30, toMs: 30 };
  const { clock, network, random } = table.connect({ wallOffsetMs: 250, latency, engine });
  await table.clock.run(new Holdfast({ engine: network, clock, random }).lock('it').acquire());
  expect(arrivalsMs).toEqual([30]);
  expect(clock.wallMs() - table.clock.wallMs()).toBe(250);
  const other = table.process('other').holdfast.lock('it');
  expect(await table.clock.run(other.tryAcquire())).toMatchObject({ acquired: false });
});

it('has further tables beside its own, and reports their requests', async () => {
  const operations: string[] = [];
  const table = new VirtualTable({
    tables: { orders: ['id'] },
    onRequest: ({ operation }) => operations.push(operation),
  });
  const address = { table: 'orders', key: { id: { S: '7' } } };
  await table.engine.write({ kind: 'put', table: 'orders', item: address.key });
  const { holdfast, network } = table.process('a');
  const read = await table.clock.run(network.get({ ...address, consistent: true }));
  expect(read.kind).toBe('found');
  expect(operations).toEqual(['put', 'get']);
  await table.clock.run(holdfast.lock('it').acquire());
});

it('a stale read goes back past a hundred changes', async () => {
  const table = new VirtualTable();
  const key = { pk: { S: 'a' }, sk: { S: 'b' } };
  for (let count = 0; count < 100; count += 1) {
    await table.engine.write({
      kind: 'put',
      table: 'memory',
      item: { ...key, count: { N: `${count}` } },
    });
  }
  const { network } = table.connect();
  network.onNext({ kind: 'stale', ageMs: 1_000 });
  const read = await table.clock.run(network.get({ table: 'memory', key, consistent: false }));
  expect(read.kind).toBe('missing');
});
