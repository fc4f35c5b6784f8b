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
        await sleep(0.8 * functionMs);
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
    for (const setup of [{}, { afterMs: 580_000 }, { afterMs: 525_000, functionMs: 30_000 }]) {
      if (typeof (await invokeInOutage(library, setup)) !== 'number') return false;
    }
    return true;
  },
);

test.each([
  ['has a timeoutMs', { wait: { timeoutMs: 2_000 } }],
  ['has too few timestamps for the invocation', { afterMs: 555_000, functionMs: 30_000 }],
])('ids: ready() throws in an outage if it %s', async (_, setup) => {
  expect(await invokeInOutage(await loadLibrary(), setup)).toBe('store-unavailable');
});

for (const frozenClock of ['runs', 'stops'] as const) {
  guarantee(
    `ids: a renewal that a handler has left behind fails no later one, if the clock ${frozenClock}`,
    { without: 'ids-trust-a-frozen-renewal' },
    async ({ VirtualTable, ids }) => {
      const table = new VirtualTable();
      const parcels = table.function(
        'parcels',
        ({ holdfast }) => {
          const numbers = ids(holdfast, 'parcels');
          return holdfast.handler(() => numbers.ready().then(numbers.next));
        },
        { timeoutMs: 1_000, frozenClock },
      );
      await table.clock.run(parcels.invoke({}));
      await table.clock.advance(35_000);
      const delay = { kind: 'delay', byMs: 550 } as const;
      parcels.network.onNext(delay, (call) => JSON.stringify(call).includes('until'));
      await table.clock.run(parcels.invoke({}));
      await table.clock.advance(300_000);
      return typeof (await table.clock.run(parcels.invoke({}).catch(String))) === 'bigint';
    },
  );
}
