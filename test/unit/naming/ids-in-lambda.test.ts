import { expect, test } from 'vitest';
import type { FaultEngine, VirtualFunctionOptions } from '../../../lib/testing/index.ts';
import { expectKept, guarantee } from '../../mutation/control.ts';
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

/** After a freeze, a renewal asks for the table's time once more. Makes that fail too. */
function spoilSecondTry(network: FaultEngine): void {
  let layoutWrites = 0;
  // This line matches no request. It only takes the `Date` from the next write of the layout.
  network.onNextWrite({ kind: 'drop' }, (write) => {
    const isSecondTry = JSON.stringify(write).includes('layout') && layoutWrites++ === 0;
    network.setRates(isSecondTry ? { 'date-missing': 1 } : {});
    return false;
  });
}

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
      spoilSecondTry(parcels.network);
      return typeof (await table.clock.run(parcels.invoke({}).catch(String))) === 'bigint';
    },
  );
}

/** Lets a renewal's response arrive in a later invocation. True if all ids grow, and are on time. */
async function crossFreezes(
  { VirtualTable, ids }: Library,
  { workMs, ...options }: VirtualFunctionOptions & { workMs: number },
) {
  const table = new VirtualTable();
  const { clock } = table;
  const parcels = table.function(
    'parcels',
    ({ holdfast, sleep }) => {
      const numbers = ids(holdfast, 'parcels');
      return holdfast.handler(async ({ beforeMs = 0, afterMs = 0 }) => {
        await sleep(beforeMs);
        await numbers.ready();
        const id = numbers.next();
        const offMs = numbers.decode(id).timeMs - clock.wallMs();
        await sleep(afterMs);
        return { id, offMs };
      });
    },
    options,
  );
  const invoke = (event = {}) => clock.run(parcels.invoke(event).catch(() => undefined));
  const made = [await invoke()];
  await clock.advance(workMs === 0 ? 35_000 : 0);
  // A copy of a snapshot also renews at the start of each invocation.
  let writes = options.snapshot ? -1 : 0;
  parcels.network.onNextWrite(
    { kind: 'delay-answer', byMs: 400 },
    (write) => JSON.stringify(write).includes('slot#') && writes++ === 0,
  );
  made.push(await invoke({ afterMs: workMs }));
  // The first freeze is shorter than the request's timeout, whose retry would show the time.
  for (const frozenMs of [500, 500, 6_000, 6_000, 500]) {
    await clock.advance(frozenMs);
    made.push(await invoke({ beforeMs: 100 }));
  }
  const given = made.filter((each) => each !== undefined);
  return {
    givesEveryId: given.length === made.length,
    datesIdsRight: given.every(({ offMs }) => Math.abs(offMs) < 5_000),
    idsRise: given.every(({ id }, at) => id > (given[at - 1]?.id ?? 0n)),
  };
}

for (const frozenClock of ['runs', 'stops'] as const) {
  for (const [renewal, setup] of Object.entries({
    'that ready() has not waited for': { workMs: 0 },
    'in the background': { workMs: 20_100, timeoutMs: 30_000 },
  })) {
    guarantee(
      `ids: a renewal ${renewal} loses no timestamps in a freeze, if the clock ${frozenClock}`,
      { without: { 'ids-skip-a-frozen-renewal': 'datesIdsRight' } },
      (library) => crossFreezes(library, { ...setup, frozenClock }),
    );
  }

  test(`ids: a copy of a snapshot dates none ahead, if the clock ${frozenClock}`, async () => {
    const setup = { workMs: 20_100, timeoutMs: 30_000, snapshot: true, frozenClock };
    await expectKept(crossFreezes(await loadLibrary(), setup));
  });
}

/**
 * Closes a function after the response to a reservation has arrived in a later invocation. Returns
 * the time from which its slot is free, the latest time that may be in an id, and the end time.
 */
async function closeAfterFreeze({ VirtualTable, ids }: Library, { hasSlot }: { hasSlot: boolean }) {
  const table = new VirtualTable();
  const { clock } = table;
  const parcels = table.function('parcels', ({ holdfast, sleep }) => {
    const numbers = ids(holdfast, 'parcels');
    const handler = holdfast.handler(async (step: string) => {
      if (step === 'idle') return sleep(500).then(() => undefined);
      if (step === 'warm up') {
        numbers.ready().catch(() => undefined);
        return sleep(200).then(() => undefined);
      }
      await numbers.ready();
      return numbers.decode(numbers.next()).timeMs;
    });
    return (step: string, context) =>
      step === 'close' ? holdfast.close().then(() => undefined) : handler(step, context);
  });
  const invoke = (step: string) => clock.run(parcels.invoke(step));
  const startMs = clock.wallMs();
  if (hasSlot) await invoke('make an id');
  await clock.advance(35_000);
  parcels.network.onNextWrite({ kind: 'delay-answer', byMs: 400 }, (write) =>
    JSON.stringify(write).includes('slot#'),
  );
  const lastIdMs = await invoke(hasSlot ? 'make an id' : 'warm up');
  spoilSecondTry(parcels.network);
  await invoke('idle');
  await invoke('close');
  const [slot] = table.engine.tables.itemsOf('memory').filter((item) => 'until' in item);
  const freeFromMs = Number(slot?.until && 'N' in slot.until && slot.until.N);
  return { freeFromMs, usedMs: lastIdMs ?? startMs, endMs: clock.wallMs() };
}

for (const [reservation, hasSlot, bugs] of [
  ['renewal', true, {}],
  [
    'first reservation',
    false,
    { 'ids-release-the-timestamps-of-an-earlier-owner': 'keepsPastTimestamps' },
  ],
] as const) {
  guarantee(
    `ids: close() after a frozen ${reservation} frees the slot, but no timestamp of the past`,
    { without: { 'ids-keep-the-slot-of-a-frozen-renewal': 'freesSlot', ...bugs } },
    async (library) => {
      const { freeFromMs, usedMs, endMs } = await closeAfterFreeze(library, { hasSlot });
      return { keepsPastTimestamps: usedMs < freeFromMs, freesSlot: freeFromMs < endMs + 1_000 };
    },
  );
}
