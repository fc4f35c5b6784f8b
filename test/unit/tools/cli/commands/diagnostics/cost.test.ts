import { expect, test } from 'vitest';
import { Holdfast } from '../../../../../../lib/index.ts';
import { startLocalTable } from '../../../../../../lib/local/index.ts';
import { cost } from '../../../../../../tools/cli/commands/diagnostics/cost.ts';

test('the monthly cost of a new table is based on the time since its creation', async () => {
  await using local = await startLocalTable();
  const { clientConfig } = local;
  await using holdfast = new Holdfast({ table: 'coordination', clientConfig });
  await holdfast.createTable();
  expect((await cost(holdfast)).text).toContain('\n$0.00      0.0 write and 0.0 read units');
  for (let round = 0; round < 30; round += 1) {
    await (await holdfast.lock('album/7').acquire()).release();
  }
  const { data, text } = await cost(holdfast);
  const { minutes } = data as { readonly minutes: number };
  // The 60 write units fall into one minute, or into two.
  expect(minutes).toBeLessThanOrEqual(2);
  expect(data).toMatchObject({ write: { mean: 1 / minutes }, billing: 'PAY_PER_REQUEST' });
  expect(text).toContain(`\n$${(1.62 / minutes).toFixed(2)}  `);
  // Two write units per second, as one would leave no headroom, and one read unit.
  if (minutes === 1) expect(text).toContain('\n$1.03  ');
});
