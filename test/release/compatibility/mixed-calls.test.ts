import { describe, expect, test } from 'vitest';
import { sleep } from '../../../lib/core/util/clock.ts';
import { expectFound } from '../../mutation/control.ts';
import { type Library, loadLibrary } from '../../mutation/load.ts';
import { Stage } from '../../support/stage/stage.ts';
import { load, RELEASED } from './releases.ts';

const today = await loadLibrary();

describe('calls beside the latest release', () => {
  const earlier: Library = load(RELEASED, '', '/recipes', '/naming');

  test('a party that names its round meets one of that release, and counts once', async () => {
    const stage = new Stage(today);
    const old = stage.process('old', { library: earlier }).holdfast;
    const ofOld = earlier.barrier(old, 'it', { parties: 2 });
    const open = (name: string) =>
      today.barrier(stage.process(name).holdfast, 'it', { parties: 2 });
    const first = [open('new').arrive({ id: 'new', round: 0 }), ofOld.arrive({ id: 'old' })];
    expect(await stage.run(Promise.all(first))).toEqual([0, 0]);

    const waiting = ofOld.arrive({ id: 'old' });
    const restarted = open('restarted');
    expect(await stage.run(restarted.arrive({ id: 'new', round: 0 }))).toBe(0);
    await stage.advance(1_000);
    expect(await stage.run(restarted.waiting())).toBe(1);
    const second = [restarted.arrive({ id: 'new', round: 1 }), waiting];
    expect(await stage.run(Promise.all(second))).toEqual([1, 1]);
  });

  test('it gets a slot only after the function of using()', async () => {
    const stage = new Stage(today);
    const old = stage.process('old', { library: earlier }).holdfast;
    const ofOld = earlier.slots(old, 'it', { size: 1 });
    const slots = today.slots(stage.process('new').holdfast, 'it', { size: 1 });
    const working = slots.using(() => sleep(stage.clock, 5_000));
    await stage.advance(1_000);
    await expect(stage.run(ofOld.acquire())).rejects.toMatchObject({ code: 'slots-full' });
    await stage.run(working);
    expect((await stage.run(ofOld.acquire())).number).toBe(0);
  });

  test.each([
    ['waits for', undefined, 2],
    ['overtakes, without the protection,', 'nested-call-outlives-the-lock', 1],
  ] as const)('it %s a nested call whose sibling has thrown', async (_, bug, expected) => {
    const stage = new Stage(await loadLibrary(bug));
    const old = stage.process('old', { library: earlier }).holdfast;
    const { holdfast } = stage.process('new');
    let balance = 0;
    const deposit = async () => {
      const before = balance;
      await sleep(stage.clock, 5_000);
      balance = before + 1;
    };
    const branches = () => [
      holdfast.lock('ledger').using(deposit),
      Promise.reject(new Error('no')),
    ];
    const failed = holdfast
      .lock('account')
      .using(() => Promise.all(branches()))
      .catch(String);
    await stage.advance(100);
    await stage.run(Promise.all([old.lock('account').using(deposit), failed]));
    if (bug === undefined) expect(balance).toBe(expected);
    else expectFound(bug, balance, new RegExp(`^${expected}$`));
  });
});
