import { expect, test } from 'vitest';
import { aborted } from '../../lib/core/util/abort.ts';
import type { Timer } from '../../lib/core/util/clock.ts';
import type { Hold, Holdfast } from '../../lib/index.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { findRecipe } from './load.ts';

type Holder = (holdfast: Holdfast, onHold: (hold: Hold) => Promise<unknown>) => Promise<unknown>;

test.each<[string, Holder]>([
  ['a forgotten lock', (it, onHold) => it.lock('it').acquire().then(onHold)],
  ['a forgotten leadership', (it, onHold) => it.election('it').campaign(1).then(onHold)],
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
