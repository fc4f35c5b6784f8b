/** What the sweep of `test/behavior` can't show: several callers, several faults, and short pasts. */
import { expect, test } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import { loadLibrary } from '../../../mutation/load.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

const THROTTLED = { kind: 'reject', reason: 'throttled' } as const;

async function timed(stage: Pick<Stage, 'clock'>, start: () => Promise<unknown>): Promise<number> {
  const startMs = stage.clock.monotonicMs();
  await stage.clock.run(start());
  return stage.clock.monotonicMs() - startMs;
}

test('one quick response ends a slow period that has paused', async () => {
  const stage = new Stage();
  const { holdfast, network } = stage.process('api');
  const read = () => holdfast.lock('it').explain();
  stage.travelMs = 1_200;
  await stage.run(read());
  expect(await timed(stage, read)).toBe(2_400);
  stage.travelMs = 5;
  await stage.advance(15_000);
  await stage.run(read());
  network.onNext({ kind: 'drop' });
  expect(await timed(stage, read)).toBeLessThan(1_100);
});

guarantee(
  'one quick response among slow ones does not make the next time out',
  { without: 'one-quick-response-ends-a-slow-period' },
  async (lib) => {
    const stage = new Stage(lib);
    const process = stage.process('api');
    for (const travelMs of [1_200, 5, 1_200]) {
      stage.travelMs = travelMs;
      process.sent.length = 0;
      await stage.run(process.holdfast.lock('it').explain());
    }
    return process.sent.length === 1;
  },
);

test('a lost read an hour after an outage causes no warning', async () => {
  const lib = await loadLibrary();
  const stage = new Stage(lib);
  const { holdfast, network } = stage.process('api');
  const document = lib.config(holdfast, 'it');
  await stage.run(document.publish(1));
  const warnings = captureWarnings();
  network.isolate();
  for (let count = 0; count < 5; count += 1) {
    await stage.advance(10_000);
    await stage.run(document.get());
  }
  network.heal();
  await stage.advance(3_600_000);
  network.onNext({ kind: 'drop' });
  expect(await stage.run(document.get())).toMatchObject({ stale: true });
  expect(warnings).toEqual([]);
});

test.each([60_000, 3_600_000])(
  'a function whose clock stops, and that fails every %d ms, warns at the third failure',
  async (everyMs) => {
    const lib = await loadLibrary();
    const table = new lib.VirtualTable();
    await table.clock.run(lib.config(table.process('admin').holdfast, 'it').publish(1));
    const api = table.function(
      'api',
      ({ holdfast }) => holdfast.handler(() => lib.config(holdfast, 'it').get()),
      { frozenClock: 'stops' },
    );
    await table.clock.run(api.invoke({}));
    api.network.setRates({ 'error-before': 1 });
    const warnings = captureWarnings();
    const counts: number[] = [];
    for (let count = 0; count < 4; count += 1) {
      await table.clock.advance(everyMs);
      await table.clock.run(api.invoke({}));
      counts.push(warnings.length);
    }
    expect(counts).toEqual([0, 0, 1, 1]);
  },
);

test.each(['service', 'lambda'] as const)(
  'a reader that is stopped after each request reports once in %s mode',
  async (mode) => {
    const lib = await loadLibrary();
    const stage = new Stage(lib);
    await stage.run(lib.config(stage.process('admin').holdfast, 'it').publish(1));
    const process = stage.process('api', { mode });
    for (let count = 0; count < 20; count += 1) {
      const document = lib.config(process.holdfast, 'it', { report: true });
      await stage.run(document.ready());
      document.stop();
      await stage.advance(500);
    }
    expect(process.sent.filter((name) => name !== 'read' && name !== 'query')).toHaveLength(1);
  },
);

guarantee(
  'short freezes do not raise the timeout',
  { without: 'freeze-taken-for-a-slow-table' },
  async (lib) => {
    const stage = new Stage(lib);
    const { holdfast, network, clock } = stage.process('api');
    const read = () => holdfast.lock('it').explain();
    const reading = read();
    clock.pause();
    await stage.advance(900);
    clock.resume();
    await stage.run(reading);
    network.onNext({ kind: 'drop' });
    return (await timed(stage, read)) < 1_100;
  },
);

guarantee(
  'in an outage, flags with a fallback and a timeout stop waiting after two reads',
  { without: 'each-flag-waits-in-an-outage' },
  async (lib) => {
    const stage = new Stage(lib);
    const { holdfast, network } = stage.process('api', { mode: 'lambda' });
    const flags = lib.config(holdfast, 'flags', { fallback: false });
    network.isolate();
    const evaluateAll = async () => {
      for (let count = 0; count < 10; count += 1) await flags.valueFor('ada', { timeoutMs: 500 });
    };
    captureWarnings();
    return (await timed(stage, evaluateAll)) <= 2_000;
  },
);

test('a throttled table gets the brief retries of a document only once', async () => {
  const lib = await loadLibrary();
  const stage = new Stage(lib);
  const reader = stage.process('api', { mode: 'lambda' });
  const document = lib.config(reader.holdfast, 'it');
  await stage.run(document.publish(1));
  await stage.run(document.get());
  await stage.advance(10_000);
  reader.network.onEvery(THROTTLED);
  const requestsOfGet = async () => {
    const before = reader.sent.length;
    expect(await stage.run(document.get())).toMatchObject({ value: 1, stale: true });
    return reader.sent.length - before;
  };
  expect([await requestsOfGet(), await requestsOfGet()]).toEqual([3, 1]);
});
