import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import type { Holdfast } from '../../../lib/index.ts';
import { VirtualTable } from '../../../lib/testing/index.ts';
import * as lib from '../../mutation/surface.ts';
import { captureWarnings } from '../../support/stage/warnings.ts';

/** Makes a call fail. `name` is also the label of the process `other`. */
type Failing = (holdfast: Holdfast, name: string, other: Holdfast) => unknown;

const TABLES = { items: ['id'] } as const;
const BRIEFLY = { timeoutMs: 100 };
const shop = (holdfast: Holdfast) => lib.transactions(holdfast, { tables: TABLES });

const REFUSALS: Readonly<Record<string, Failing>> = {
  'a busy lock': async (it, name, other) => {
    await other.lock(name).acquire();
    await it.lock(name).acquire(BRIEFLY);
  },
  'several busy locks': async (it, name, other) => {
    await other.lock(name).acquire();
    await lib.locks(it, [name, 'b']).acquire(BRIEFLY);
  },
  'a nested lock': (it, name) => it.lock(name).using(() => it.lock(name).acquire()),
  'a released hold': async (it, name) => (await it.lock(name).using((hold) => hold)).guard(),
  'an adopted export': async (it, name, other) => {
    const exported = await lib.exportHold(await it.lock(name).acquire(), { leaseMs: 60_000 });
    await lib.adopt(other, exported);
    await lib.releaseExport(it, exported);
    await lib.adopt(it, exported);
  },
  'a released export': async (it, name) => {
    const exported = await lib.exportHold(await it.lock(name).acquire(), { leaseMs: 60_000 });
    await lib.releaseExport(it, exported);
    await lib.adopt(it, exported);
  },
  'other permits': async (it, name, other) => {
    await lib.semaphore(other, name, { permits: 2 }).acquire();
    await lib.semaphore(it, name, { permits: 3 }).acquire();
  },
  'other shards': async (it, name, other) => {
    await lib.semaphore(other, name, { permits: 4 }).acquire();
    await lib.semaphore(it, name, { permits: 4, shards: 2 }).acquire();
  },
  'a resize below the held permits': async (it, name) => {
    const semaphore = lib.semaphore(it, name, { permits: 2 });
    await Promise.all([semaphore.acquire(), semaphore.acquire()]);
    await semaphore.resize(1);
  },
  'full slots': async (it, name, other) => {
    await lib.slots(other, name, { size: 1 }).acquire();
    await lib.slots(it, name, { size: 1 }).acquire();
  },
  'a stranger at a barrier': async (it, name, other) => {
    await Promise.all(
      ['a', 'b'].map((id) => lib.doubleBarrier(other, name, { parties: 2 }).enter({ id })),
    );
    await lib.doubleBarrier(it, name, { parties: 2 }).leave({ id: name });
  },
  'a taken name': async (it, name) => {
    for (const owner of ['a', 'b']) await lib.names(it, name).claim('zoe', { owner });
  },
  'ids before ready()': (it, name) => lib.ids(it, name).next(),
  'a missing document': (it, name) => lib.config(it, name).get(),
  'a conflict of versions': (it, name) => lib.config(it, name).publish(1, { expectedVersion: 3 }),
  'a large document': (it, name) => lib.config(it, name).publish('x'.repeat(400_000)),
  'a field that is no JSON': (it, name) => lib.config(it, 'it').publish({ [name]: 1n }),
  'a field that the schema refuses': (it, name) =>
    lib.config(it, name, { schema: z.record(z.string(), z.int()) }).publish({ [name]: 0.5 }),
  'a small group': (it, name) => lib.group(it, name).atLeast(1, BRIEFLY),
  'a missing schedule': (it, name) => lib.scheduleControl(it, name).pause(),
  'a nested once': (it, name) => lib.once(it, name, () => lib.once(it, name, () => 1)),
  'a large result': (it, name) => lib.once(it, name, () => 'x'.repeat(400_000)),
  'a reused key of once': async (it, name) => {
    for (const fingerprint of [1, 2]) await lib.once(it, name, () => 1, { fingerprint });
  },
  'a reused key of a transaction': async (it, key) => {
    for (const fingerprint of [1, 2]) await shop(it).transact(() => 1, { key, fingerprint });
  },
  'an unknown table': (it, name) => shop(it).read([[name as 'items', { id: 'a' }]]),
  'an unknown option': (it, name) => it.lock('it').acquire({ [name]: 1 }),
};

const OUTAGES: Readonly<Record<string, Failing>> = {
  lock: (it, name) => it.lock(name).acquire(BRIEFLY),
  election: (it, name) => it.election(name).leader(),
  endings: (it, name) => lib.endings(it, name),
  sequence: (it, name) => lib.sequence(it, name).next(),
  names: (it, name) => lib.names(it, name).list(),
  group: (it, name) => lib.group(it, name).join({ id: name }),
  once: (it, name) => lib.once(it, name, () => 1, BRIEFLY),
  schedule: (it, name) => lib.scheduleControl(it, name).status(),
  rateLimit: (it, name) =>
    lib.rateLimit(it, name, { limit: 1, perMs: 1_000 }).tryTake('a', BRIEFLY),
  quota: (it, name) => lib.quota(it, name, { limit: 1, perMs: 1_000 }).use(1, () => 1, BRIEFLY),
};

async function messageOf(call: Failing, name: string): Promise<string> {
  const table = new VirtualTable({ tables: TABLES });
  const { holdfast, network } = table.process('caller');
  if (Object.values(OUTAGES).includes(call)) network.isolate();
  try {
    await table.clock.run(Promise.resolve(call(holdfast, name, table.process(name).holdfast)));
    return 'no error';
  } catch (error) {
    return (error as Error).message;
  }
}

const UNRULY = 'a\n\u001b[31m\u009b\u2028';
const ESCAPED = String.raw`a\u{a}\u{1b}[31m\u{9b}\u{2028}`;
/** Persian needs the non-joiner, and the emoji needs the joiner. */
const ORDINARY = `Zoë's "C:\\new" می\u200cروم 👩\u200d💻`;

describe.each([
  ['the error about', REFUSALS],
  ['in an outage, the error of', OUTAGES],
])('%s', (_, calls) => {
  test.each(Object.entries(calls))('%s escapes only control characters', async (_, call) => {
    captureWarnings();
    const message = await messageOf(call, UNRULY);
    expect(message).toContain(ESCAPED);
    expect(message).not.toMatch(/[\p{Cc}\p{Zl}]/u);
    expect(await messageOf(call, ORDINARY)).toContain(ORDINARY);
  });
});

test('the fields of holds and errors keep the control characters of a name', async () => {
  const table = new VirtualTable();
  const acquire = (label: string) =>
    table.clock.run(table.process(label).holdfast.lock(UNRULY).acquire(BRIEFLY));
  expect((await acquire(UNRULY)).name).toBe(`lock '${UNRULY}'`);
  await expect(acquire('second')).rejects.toMatchObject({ heldBy: UNRULY });
});

test("an error keeps the line breaks of a schema's message", async () => {
  const schema = z.int('Expected a whole number.\nExample: 100');
  const publish: Failing = (it, name) => lib.config(it, name, { schema }).publish(0.5);
  expect(await messageOf(publish, UNRULY)).toBe(
    `config '${ESCAPED}': Expected a whole number.\nExample: 100`,
  );
});
