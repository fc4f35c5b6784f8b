import { expect, test } from 'vitest';
import { partsOf } from '../../../../functions/sentinel/serve.ts';
import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import { LARGE_GROUP } from '../../../../lib/group/follow/snapshot-cache.ts';
import { group } from '../../../../lib/group/index.ts';
import { VirtualTable } from '../../../../lib/testing/index.ts';

test("sweeping a large group uses no cache rows, which the sentinel's role may not", async () => {
  const table = new VirtualTable();
  const server = table.process('server');
  const join = () => group(server.holdfast, 'servers').join();
  await table.clock.run(Promise.all(Array.from({ length: LARGE_GROUP + 1 }, join)));
  server.clock.stop();
  table.capacity.reset();
  const { holdfast } = table.process('sentinel', { mode: 'lambda' });
  const options = { table: 'memory', intervalMs: 30_000, send: async () => {} };
  const { sweep } = partsOf(runtimeOf(holdfast), options);
  for (let round = 0; round < 4; round += 1) {
    await table.clock.run(sweep({ namespace: 'default', group: 'servers' }));
    await table.clock.advance(options.intervalMs);
  }
  expect(table.capacity.bill().keys).toMatchObject([{ partitionKey: 'default#group#servers' }]);
});
