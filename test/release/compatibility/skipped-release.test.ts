/** A team that skips 1.0.0-rc.24 has processes that know no seal. They may fail, but do no harm. */
import { expect, test } from 'vitest';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { buildRelease } from '../../support/git/releases.ts';
import { Stage } from '../../support/stage/stage.ts';
import { load } from './releases.ts';

const today = await loadLibrary();
const old: Library = load(buildRelease('1.0.0-rc.23'), '', '/once');

test('1.0.0-rc.23 repeats no work, whenever it meets a first run', async () => {
  const endings = new Set<unknown>();
  for (let offsetMs = -40; offsetMs <= 60; offsetMs += 5) {
    const stage = new Stage();
    const [ours, theirs] = [stage.process('today'), stage.process('old', { library: old })];
    await stage.run(today.once(ours.holdfast, 'earlier', () => {}));
    let runs = 0;
    const calls = [
      () => today.once(ours.holdfast, 'it', () => (runs += 1)),
      () => old.once(theirs.holdfast, 'it', () => (runs += 1)).catch(({ code }) => code),
    ];
    const [first, second] = offsetMs < 0 ? calls.reverse() : calls;
    const leading = first?.();
    await stage.advance(Math.abs(offsetMs));
    for (const ending of await stage.run(Promise.all([leading, second?.()]))) endings.add(ending);
    expect(runs).toBe(1);
  }
  expect(endings).toEqual(new Set([1, 'count-mismatch']));
});

test('1.0.0-rc.23 sees no record of a sealed key, and changes nothing', async () => {
  const stage = new Stage();
  await stage.run(today.once(stage.process('today').holdfast, 'it', () => 'paid'));
  const rows = stage.table.snapshot();
  const control = old.onceControl(stage.process('old', { library: old }).holdfast, 'it');
  expect([await stage.run(control.status()), await stage.run(control.forget())]).toEqual([
    undefined,
    false,
  ]);
  const options = { result: 0, isCompleted: () => false, undo() {}, undoAfterMs: 0, force: true };
  await expect(stage.run(control.cancel(options))).rejects.toMatchObject({
    code: 'count-mismatch',
  });
  expect(stage.table.snapshot()).toEqual(rows);
});
