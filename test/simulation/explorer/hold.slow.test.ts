import { readFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { expectRejection } from '../../mutation/control.ts';
import { type Library, loadChanged, loadLibrary } from '../../mutation/load.ts';
import { DrawnChooser, drawHoldWorld } from './drawn-hold-world.ts';
import { explore } from './explore.ts';
import { HoldWorld } from './hold-world.ts';
import { HOLD_WORLDS, type HoldWorldPlan } from './hold-worlds.ts';

/** Number of random scenarios. `.ci/checks/holds` runs more, and the small ones for each clause. */
const DRAWN = 60;

async function playDrawn(library?: Library): Promise<void> {
  for (let seed = 1; seed <= DRAWN; seed += 1) {
    const { options, jobs } = drawHoldWorld(seed);
    await new HoldWorld(new DrawnChooser(seed), options, library).play(jobs);
  }
}

describe('processes that hold resources', () => {
  test('keep every guarantee in random scenarios', () => playDrawn());

  describe('with a maximum of two holders', () => {
    const jobs = [{}, { startMs: 1 }, { startMs: 1 }, { startMs: 2 }];
    const decisions = 'lib/core/hold/decide.ts';
    const play = async (rule: string) => {
      const source = (await readFile(decisions, 'utf8'))
        .replace('HOLDERS_MAX = 64', 'HOLDERS_MAX = 2')
        .replace('row.holders.length > HOLDERS_MAX', rule);
      const library = await loadChanged(decisions, source);
      const options = { slackMs: 4, limit: 5, room: 2, faults: 1 };
      return explore((chooser) => new HoldWorld(chooser, options, library).play(jobs), {
        limit: 100,
      });
    };

    test('no more than two hold', () => play('row.holders.length > HOLDERS_MAX'));

    test('control: more do if excess holds are not released', async () => {
      await expect(play('false')).rejects.toThrow('at the same time');
    });
  });

  describe('with a downgrade that arrives after the next upgrade', () => {
    const { options, jobs } = HOLD_WORLDS['a downgrade that arrives after the next upgrade'];
    const play = (library?: Library) =>
      explore((chooser) => new HoldWorld(chooser, options, library).play(jobs), { limit: 10 });

    test('no reader gets in', () => play());

    test('control: one does if the upgrade sends no write', async () => {
      const bug = 'upgrade-without-a-write';
      await expectRejection(bug, play(await loadLibrary(bug)), 'at the same time');
    });
  });

  describe.each([
    ['a turn of guarded callers', 'pass-on-after-guard', 'guarded entry'],
    ['a turn that an operator ends', 'pass-on-what-is-gone', 'free and 2 held'],
    ['a turn beside another holder', 'pass-on-with-an-old-token', 'revision fell'],
    ['a turn that passes a larger waiter', 'take-ahead-again', 'revision fell'],
    ['two turns that want the last permit', 'take-ahead-more-than-free', 'units are free'],
  ] as const)('with %s', (world, bug, violation) => {
    const { options, jobs }: HoldWorldPlan = HOLD_WORLDS[world];
    const play = (library?: Library) =>
      explore((chooser) => new HoldWorld(chooser, { faults: 1, ...options }, library).play(jobs), {
        limit: 100,
      });

    test('every guarantee is kept', () => play());

    test(`control: one is broken with the bug ${bug}`, async () => {
      await expectRejection(bug, play(await loadLibrary(bug)), violation);
    });
  });

  test('fail in the same scenarios if the library has a bug', async () => {
    await expectRejection(
      'take-again',
      playDrawn(await loadLibrary('take-again')),
      'revision fell',
    );
  });
});
