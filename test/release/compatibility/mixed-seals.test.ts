import { describe, expect, test } from 'vitest';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { load, RELEASED } from './releases.ts';

const today = await loadLibrary();
const MINUTE = { keepMs: 60_000 };

describe('a sealed result, in a process of the latest release', () => {
  const earlier: Library = load(RELEASED, '', '/once');

  async function seal() {
    const stage = new Stage();
    const call = (library: Library, label: string) => {
      const { holdfast } = stage.process(label, { library });
      return stage.run(library.once(holdfast, 'it', () => new Set([label]), MINUTE));
    };
    await call(today, 'first');
    expect(stage.table.snapshot()).toMatchObject([{ sealed: { by: 'first' } }]);
    const { holdfast } = stage.process('operator', { library: earlier });
    return { stage, call, control: earlier.onceControl(holdfast, 'it') };
  }

  test('is replayed, shown, and too late to cancel', async () => {
    const { stage, call, control } = await seal();
    expect(await call(earlier, 'second')).toEqual(new Set(['first']));
    expect(await stage.run(control.status())).toMatchObject({ state: 'succeeded', by: 'first' });
    const options = { result: 0, isCompleted: () => false, undo() {}, undoAfterMs: 0, force: true };
    expect(await stage.run(control.cancel(options))).toBe('too-late');
  });

  test.each(['is forgotten', 'expires'])('%s, and then makes room for a run', async (how) => {
    const { stage, call, control } = await seal();
    await (how === 'expires' ? stage.advance(70_000) : stage.run(control.forget()));
    const results = [await call(earlier, 'second'), await call(today, 'third')];
    expect(results).toEqual([new Set(['second']), new Set(['second'])]);
  });
});
