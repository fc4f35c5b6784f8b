/** Subscribers in several environments, each of which gets only some of the events. */
import { describe, expect, test } from 'vitest';
import { onChanges } from '../../../functions/index.ts';
import { type Config, config } from '../../../lib/config/index.ts';
import { VirtualTable } from '../../../lib/testing/index.ts';

type Read = (limits: Config<number>) => Promise<{ readonly value: number }>;

const get: Read = (limits) => limits.get();
const valueFor: Read = (limits) => limits.valueFor('subscriber');

function eventOf(type: string, fields: object) {
  return {
    source: 'holdfast',
    'detail-type': type,
    detail: { v: 1, namespace: 'default', ...fields },
  };
}

const RELEASED = eventOf('lock.released', { name: 'job' });
const changed = (revision: number) => eventOf('config.changed', { name: 'limits', revision });

/** A document with the value 1, and environments that return what their reaction has read. */
async function setUp(read: Read) {
  const table = new VirtualTable();
  const run = <Result>(work: Promise<Result>) => table.clock.run(work);
  const writer = config<number>(table.process('deploy').holdfast, 'limits');
  await run(writer.publish(1));
  const environment = (label: string) => {
    let value: number | undefined;
    const lambda = table.function(label, ({ holdfast }) => {
      const limits = config<number>(holdfast, 'limits');
      const react = async () => ({ value } = await read(limits));
      return holdfast.handler(onChanges({ 'config.changed': react, 'lock.released': react }));
    });
    const handle = (event = RELEASED) => run(lambda.invoke(event)).then(() => value);
    return { handle, network: lambda.network };
  };
  return { table, run, writer, environment };
}

const getAfresh: Read = (limits) => limits.get({ maxAgeMs: 0 });

test.each<[string, number, Read]>([
  ['get()', 1, get],
  ['get({ maxAgeMs: 0 })', 2, getAfresh],
  ['valueFor() after that', 2, (limits) => getAfresh(limits).then(() => valueFor(limits))],
])('if another environment got the event of version 2, %s shows %i', async (_, value, read) => {
  const { run, writer, environment } = await setUp(read);
  const [first, second] = [environment('first'), environment('second')];
  await first.handle();
  await run(writer.publish(2));
  expect(await second.handle(changed(2))).toBe(2);
  expect(await first.handle()).toBe(value);
});

// During any wait, Lambda would give further events to new environments, which have no cache.
test.each(Object.entries({ get, valueFor }))(
  'in an outage, %s() of another document answers from its cache at once',
  async (_, read) => {
    const { table, environment } = await setUp(read);
    const { handle, network } = environment('first');
    await handle();
    network.isolate();
    const beganMs = table.clock.monotonicMs();
    expect(await handle()).toBe(1);
    expect(table.clock.monotonicMs()).toBe(beganMs);
  },
);

describe('ten environments of a subscriber, during a rollout,', () => {
  async function rollOut(read: Read) {
    const { table, run, writer, environment } = await setUp(read);
    const all = Array.from({ length: 10 }, (_, at) => environment(`environment-${at}`));
    await run(writer.publish(2, { rollout: { steps: [{ percent: 50, forMs: 60_000 }] } }));
    const valuesAt = async (revision: number) => {
      const values = new Set<number | undefined>();
      for (const { handle } of all) values.add(await handle(changed(revision)));
      return [...values].sort();
    };
    return { table, run, writer, valuesAt };
  }

  test('disagree with get(), and agree with valueFor() and a fixed unit', async () => {
    expect(await (await rollOut(get)).valuesAt(2)).toEqual([1, 2]);
    expect(await (await rollOut(valueFor)).valuesAt(2)).toHaveLength(1);
  });

  test('hear of its end only through finish(), which writes a new revision', async () => {
    const { table, run, writer, valuesAt } = await rollOut(get);
    const revisions = () =>
      table.engine.tables.itemsOf('memory').flatMap(({ revision }) => revision ?? []);
    await valuesAt(2);
    await table.clock.advance(3_600_000);
    expect(revisions()).not.toContainEqual({ N: '3' });
    await run(writer.rollout.finish());
    expect(revisions()).toContainEqual({ N: '3' });
    expect(await valuesAt(3)).toEqual([2]);
  });
});
