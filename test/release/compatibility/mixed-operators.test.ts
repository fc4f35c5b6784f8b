import { describe, expect, test } from 'vitest';
import { loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { load, RELEASED } from './releases.ts';

const today = await loadLibrary();

describe('an operator beside the latest release', () => {
  const earlier = load(RELEASED, '', '/once', '/schedule');

  test('sees its results, and can make it run the work again', async () => {
    const stage = new Stage();
    const old = stage.process('old', { library: earlier }).holdfast;
    const { holdfast } = stage.process('new');
    const control = today.onceControl(holdfast, 'it');
    const pay = (value: string) => stage.run(earlier.once(old, 'it', () => value));
    await pay('first');
    const status = await stage.run(control.status({ content: true }));
    expect(status).toMatchObject({ state: 'succeeded', by: 'old', result: 'first' });
    await stage.run(control.forget());
    expect(await pay('second')).toBe('second');
    await stage.run(control.forget());
    await stage.run(today.once(holdfast, 'it', () => 'third'));
    expect(await pay('fourth')).toBe('third');
  });

  test('cancels its failed payment, whose retries then skip the work', async () => {
    const stage = new Stage();
    const old = stage.process('old', { library: earlier }).holdfast;
    const control = today.onceControl(stage.process('new').holdfast, 'it');
    const pay = (work: () => unknown) => stage.run(earlier.once(old, 'it', work).catch(String));
    await pay(() => Promise.reject(new Error('socket hang up')));
    const options = { result: 'gone', isCompleted: () => false, undo() {}, undoAfterMs: 60_000 };
    const call = control.cancel(options);
    await stage.advance(1_000);
    expect(await pay(() => 'paid')).toBe('gone');
    expect(await stage.run(call)).toBe('cancelled');
    expect(await pay(() => 'paid')).toBe('gone');
  });

  test('deletes its job, which is seen again once it has returned', async () => {
    const stage = new Stage();
    const control = today.scheduleControl(stage.process('new').holdfast, 'it');
    const hours: number[] = [];
    const job = (_: unknown, dueAt: number) => hours.push(new Date(dueAt).getUTCHours());
    const serveForAnHour = async (label: string) => {
      const { holdfast } = stage.process(label, { library: earlier });
      earlier.schedule(holdfast, 'it', '0 * * * *', job);
      await stage.advance(3_600_000);
      await stage.run(holdfast.close());
    };
    await serveForAnHour('old');
    expect(await stage.run(control.delete())).toBe(true);
    await stage.advance(2 * 3_600_000);
    await serveForAnHour('rollback');
    expect(hours).toEqual([18, 21]);
    expect((await stage.run(control.status())).runs).toHaveLength(hours.length - 1);
  });

  test('sees a scheduled function that it does not run again', async () => {
    const stage = new Stage();
    const old = stage.process('old', { library: earlier, mode: 'lambda' }).holdfast;
    const { holdfast } = stage.process('new', { mode: 'lambda' });
    const event = { schedule: 'nightly', time: '2026-01-05T03:00:00Z' };
    const context = { getRemainingTimeInMillis: () => 30_000 };
    await stage.run(today.onSchedule(holdfast, () => 'new')(event, context));
    expect(await stage.run(earlier.onSchedule(old, () => 'old')(event, context))).toBe('new');
    const history = await stage.run(today.scheduleControl(holdfast, 'nightly').history());
    expect(history).toMatchObject([{ by: 'new', outcome: 'succeeded' }]);
  });
});
