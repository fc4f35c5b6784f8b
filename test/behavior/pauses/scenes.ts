import type { Library } from '../../mutation/load.ts';
import type { Selection } from '../sweep/sweep.ts';
import { CHANGE_SCENES } from './change-scenes.ts';
import { sweepChanges } from './changes.ts';
import { BRIEF_SCENES, HOLD_SCENES } from './hold-scenes.ts';
import { sweepIdChanges } from './id-changes.ts';
import { ROW_SCENES } from './row-scenes.ts';
import { sweepMishaps } from './sweep.ts';

export const SCENES = { ...HOLD_SCENES, ...ROW_SCENES };

/** Runs the mishaps of each scene, and each change of a hold. Returns a line for each violation. */
export async function sweepScenes(lib: Library, { calls = /./, picks }: Selection) {
  const all = { runs: 0, wrong: [] as string[] };
  const add = (name: string, { runs, wrong }: typeof all) => {
    all.runs += runs;
    all.wrong.push(...wrong.map((line) => `${name} | ${line}`));
  };
  for (const [name, scene] of Object.entries({ ...SCENES, ...BRIEF_SCENES })) {
    if (calls.test(name)) add(name, await sweepMishaps(lib, scene, picks));
  }
  for (const [name, scene] of Object.entries(CHANGE_SCENES)) {
    if (calls.test(name)) add(name, await sweepChanges(lib, scene, picks));
  }
  if (calls.test('ids')) add('ids', await sweepIdChanges(lib, picks));
  return all;
}
