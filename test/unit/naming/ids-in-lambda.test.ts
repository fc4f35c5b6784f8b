import { expect, test } from 'vitest';
import { guarantee } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';

/** Invokes a function with ten reserved minutes in an outage, and returns its id or error code. */
async function invokeInOutage(
  { VirtualTable, ids }: Library,
  { afterMs = 360_000, functionMs = 3_000, wait = {} },
) {
  const table = new VirtualTable();
  const parcels = table.function(
    'parcels',
    ({ holdfast, sleep }) =>
      holdfast.handler(async () => {
        const numbers = ids(holdfast, 'parcels', { as: 'number', reserveMs: 600_000 });
        await numbers.ready(wait);
        await sleep(functionMs / 3);
        return numbers.next();
      }),
    { timeoutMs: functionMs },
  );
  await table.clock.run(parcels.invoke({}));
  await table.clock.advance(afterMs);
  parcels.network.isolate();
  return table.clock.run(parcels.invoke({}).catch((error) => error.code));
}

guarantee(
  'ids: a function goes on in an outage while its timestamps outlast the invocation',
  { without: 'ids-wait-until-the-deadline' },
  async (library) => {
    for (const setup of [{}, { afterMs: 580_000 }, { afterMs: 550_000, functionMs: 30_000 }]) {
      if (typeof (await invokeInOutage(library, setup)) !== 'number') return false;
    }
    return true;
  },
);

test.each([
  ['has a timeoutMs', { wait: { timeoutMs: 2_000 } }],
  ['has too few timestamps for the invocation', { afterMs: 580_000, functionMs: 30_000 }],
])('ids: ready() throws in an outage if it %s', async (_, setup) => {
  expect(await invokeInOutage(await loadLibrary(), setup)).toBe('store-unavailable');
});
