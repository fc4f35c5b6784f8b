import { expect, test } from 'vitest';
import { VirtualTable } from '../../../../lib/testing/index.ts';
import { runExecutions } from './state-machine.ts';

test('500 executions on 64 permits all finish on a table that throttles', async () => {
  const table = new VirtualTable();
  table.capacity.throttles = true;
  const inputs = Array.from({ length: 500 }, () => ({ crashes: 0 }));
  const outcome = await runExecutions(table, 64, inputs);
  expect(outcome).toEqual({
    results: inputs.map(() => 'succeeded'),
    mostScanning: 64,
    free: 64,
  });
  expect(table.capacity.bill().throttled).toBeGreaterThan(100);
});
