import { expect, test } from 'vitest';
import type { Hold, Holdfast } from '../../../lib/index.ts';
import { VirtualTable } from '../../../lib/testing/index.ts';
import { aborted } from '../../../lib/util/abort.ts';
import { sleep, type Timer } from '../../../lib/util/clock.ts';
import { loadRecipe } from './load.ts';

type Recipe = (holdfast: Holdfast, work: () => Promise<unknown>) => Promise<unknown>;
type Holder = (holdfast: Holdfast, onHold: (hold: Hold) => Promise<unknown>) => Promise<unknown>;

test.each<[string, Holder]>([
  ['a forgotten lock', (it, onHold) => it.lock('it').acquire().then(onHold)],
  ['the lock of a stuck function', (it, onHold) => it.lock('it').using(onHold)],
  ['a stuck leader', (it, onHold) => it.election('it').lead(1, onHold)],
])('%s gives way after its longest time, and not after its lease', async (_, hold) => {
  const table = new VirtualTable();
  const { clock } = table;
  const releaseAfter = await loadRecipe<(hold: Hold, ms: number) => void>(
    'migrate.md',
    'releaseAfter',
    {
      setTimeout: (callback: () => void, ms: number) => clock.startTimer(ms, callback),
      clearTimeout: (timer: Timer) => timer.cancel(),
    },
  );
  const events: string[] = [];
  void hold(table.process('first').holdfast, (it) => {
    releaseAfter(it, 60_000);
    void aborted(it.signal).then(() => events.push('first is told'));
    return new Promise(() => {});
  });
  await clock.advance(1_000);
  void hold(table.process('second').holdfast, async () => events.push('second holds'));
  await clock.advance(58_000);
  expect(events).toEqual([]);
  await clock.advance(5_000);
  expect(events).toEqual(['first is told', 'second holds']);
});

test('leaders with a longest time take turns, until they close', async () => {
  const table = new VirtualTable();
  const { clock } = table;
  type Turns = (election: unknown, work: (signal: AbortSignal) => Promise<void>) => Promise<void>;
  const leadInTurns = await loadRecipe<Turns>('migrate.md', 'leadInTurns', {
    // A minute stands for the hour.
    setTimeout: (callback: () => void, ms: number) => clock.startTimer(ms / 60, callback),
    clearTimeout: (timer: Timer) => timer.cancel(),
  });
  const terms: number[] = [];
  const instances = ['a', 'b'].map((label) => table.process(label).holdfast);
  const loops = instances.map((holdfast, number) =>
    leadInTurns(holdfast.election('it'), (signal) => {
      terms.push(number);
      return aborted(signal).then(() => signal.throwIfAborted());
    }),
  );
  await clock.advance(200_000);
  expect(terms.join('')).toMatch(/^(0101|1010)$/);
  await clock.run(Promise.all([...instances.map((each) => each.close()), ...loops]));
});

test('a cooldown lets one reminder through in ten minutes', async () => {
  const remind = await loadRecipe<Recipe>('migrate.md', 'remind');
  const table = new VirtualTable();
  const sent: number[] = [];
  for (let minute = 0; minute <= 24; minute += 3) {
    await table.clock.run(remind(table.process('api').holdfast, async () => sent.push(minute)));
    await table.clock.advance(3 * 60_000);
  }
  expect(sent).toEqual([0, 12, 24]);
});

test.each([1, 30])(
  '30 triggers in %i processes cause one rebuild, and one after the last',
  async (length) => {
    const trigger = await loadRecipe<Recipe>('locks.md', 'triggerRebuild');
    const table = new VirtualTable();
    const processes = Array.from({ length }, () => table.process('hook').holdfast);
    const triggers: Promise<unknown>[] = [];
    const events: string[] = [];
    const rebuild = async () => {
      events.push(`start after ${triggers.length}`);
      await sleep(table.clock, 60_000);
      events.push('end');
    };
    while (triggers.length < 30) {
      triggers.push(trigger(processes[triggers.length % length] as Holdfast, rebuild));
      await table.clock.advance(1_000);
    }
    await table.clock.run(Promise.all(triggers));
    expect(events).toEqual(['start after 1', 'end', 'start after 30', 'end']);
  },
);
