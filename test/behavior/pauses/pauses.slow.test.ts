import { expect, test } from 'vitest';
import { expectFound } from '../../mutation/control.ts';
import { loadLibrary } from '../../mutation/load.ts';
import type { MutantName } from '../../mutation/mutants.ts';
import { HOLD_SCENES } from './hold-scenes.ts';
import { ROW_SCENES } from './row-scenes.ts';
import { type Scene, sweepPauses } from './sweep.ts';

const SCENES = { ...HOLD_SCENES, ...ROW_SCENES };

test.each(Object.entries(SCENES))('a pause changes no verdict: %s', async (_, scene) => {
  expect(await sweepPauses(await loadLibrary(), scene)).toEqual([]);
});

test.each<[MutantName, string]>([
  ['holder-judged-late', 'names.claim, while it checks the session of another holder'],
  ['leader-judged-late', 'leader, young'],
  ['liveness-judged-late', 'isHeld, young'],
  ['waiters-judged-late', 'waiters of explain'],
  ['successor-judged-late', 'transferTo'],
  ['name-judged-late', 'resolve with a lease, young'],
  ['name-judged-late', 'list with a lease, young'],
  ['claims-judged-late', 'claims.explain'],
  ['run-judged-late', 'status of once, old'],
  ['schedule-judged-late', 'status of a schedule'],
  ['rollout-judged-late', 'rollout.status'],
  ['reports-judged-late', 'config.readers'],
  ['silence-judged-late', 'config.converged'],
  ['chain-judged-late', 'restart of the sentinel'],
  ['sweep-judged-late', 'sweep of a group'],
])('the sweep of pauses finds the bug %s', async (bug, name) => {
  const [first] = await sweepPauses(await loadLibrary(bug), SCENES[name] as Scene);
  expectFound(bug, first, 'alive taken for dead');
});
