import { expect, test } from 'vitest';
import { aborted } from '../../lib/core/util/abort.ts';
import type { Timer } from '../../lib/core/util/clock.ts';
import type { Election, Hold, Holdfast } from '../../lib/index.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { findRecipe } from './load.ts';
import { promise } from './promise.ts';

type Recipe = (holdfast: Holdfast, work: () => Promise<unknown>) => Promise<unknown>;
type Holder = (holdfast: Holdfast, onHold: (hold: Hold) => Promise<unknown>) => Promise<unknown>;

test.each<[string, Holder]>([
  ['a forgotten lock', (it, onHold) => it.lock('it').acquire().then(onHold)],
  ['a forgotten leadership', (it, onHold) => it.election('it').campaign(1).then(onHold)],
  ['the lock of a stuck function', (it, onHold) => it.lock('it').using(onHold)],
  ['a stuck leader', (it, onHold) => it.election('it').lead(1, onHold)],
])('%s gives way after its longest time, and not after its lease', async (_, hold) => {
  const table = new VirtualTable();
  const { clock } = table;
  const releaseAfter = findRecipe<(hold: Hold, ms: number) => void>(['releaseAfter'])({
    setTimeout: (callback: () => void, ms: number) => clock.startTimer(ms, callback),
    clearTimeout: (timer: Timer) => timer.cancel(),
  });
  const events: string[] = [];
  let first: Hold | undefined;
  void hold(table.process('first').holdfast, (it) => {
    first = it;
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
  expect(() => first?.throwIfEnded()).toThrow(expect.objectContaining({ code: 'hold-ended' }));
});

test('leaders with a longest time take turns, until they close', async () => {
  const table = new VirtualTable();
  const { clock } = table;
  type Turns = (election: unknown, work: (signal: AbortSignal) => Promise<void>) => Promise<void>;
  const leadInTurns = findRecipe<Turns>(['leadInTurns'])({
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
  const remind = findRecipe<Recipe>(['remind'])();
  const table = new VirtualTable();
  const sent: number[] = [];
  for (let minute = 0; minute <= 24; minute += 3) {
    await table.clock.run(remind(table.process('api').holdfast, async () => sent.push(minute)));
    await table.clock.advance(3 * 60_000);
  }
  expect(sent).toEqual([0, 12, 24]);
});

promise<(election: Election, work: (signal: AbortSignal) => Promise<void>) => Promise<void>>(
  'leaders that take turns never work together, or beyond their longest time',
  {
    names: ['leadInTurns'],
    controls: [{ find: 'void leadership.resign();', replace: '', violation: 'term too long' }],
  },
  async (world, recipe) => {
    const terms: { signal: AbortSignal; isKilled: boolean; endsMs: number }[] = [];
    const leading = () => terms.filter(({ signal, isKilled }) => !signal.aborted && !isKilled);
    const kills = ['a', 'b', 'c'].map((label) => {
      const { holdfast, clock, kill } = world.process(label);
      let term: (typeof terms)[number] | undefined;
      const leadInTurns = recipe({
        // Ten seconds stand for the hour.
        setTimeout: (callback: () => void, ms: number) => clock.startTimer(ms / 360, callback),
        clearTimeout: (timer: Timer) => timer.cancel(),
      });
      void leadInTurns(holdfast.election('it'), async (signal) => {
        world.check(leading().length === 0, 'two leaders');
        term = { signal, isKilled: false, endsMs: world.nowMs + 10_001 };
        terms.push(term);
        await aborted(signal);
      });
      return () => {
        if (term === undefined || term.signal.aborted) return;
        term.isKilled = true;
        kill();
      };
    });
    for (let second = 0; second < 70; second += 1) {
      await world.sleep(1_000);
      if (second === 25) for (const killIfLeading of kills) killIfLeading();
      world.check(
        leading().every(({ endsMs }) => world.nowMs <= endsMs),
        'term too long',
      );
    }
  },
);
