import { describe, expect, test } from 'vitest';
import { loadLibrary } from '../../../../mutation/load.ts';
import { HOUR_MS, KEY, Payments } from './payments.ts';

const today = await loadLibrary();

/** Lets `first` pay, and moves its result into the lock's row. */
async function seal(it = new Payments(today, { keepMs: HOUR_MS })): Promise<Payments> {
  await it.pay('first');
  const { pk, sk, ttl, ...sealed } = Object(
    it.table.peek({ pk: `default#once#${KEY}`, sk: 'result' }),
  );
  const item = { ...Object(it.row), sealed, free: 0, ttl, keep: ttl };
  await it.run(it.table.write({ kind: 'put', item }));
  await it.expireResult();
  return it;
}

describe('a sealed result', () => {
  test('is found by one read', async () => {
    const it = await seal();
    const duplicate = it.process('duplicate');
    expect(await it.run(it.call(duplicate, () => 'again'))).toBe('first');
    expect(await it.status()).toMatchObject({ state: 'succeeded', by: 'first', runsAgain: false });
    expect([duplicate.sent, it.ada.sent]).toEqual([['read'], ['read']]);
  });

  test('refuses a take that has not seen it', async () => {
    const it = new Payments(today);
    const late = it.process('late');
    late.next('taken', { kind: 'delay', byMs: 500 });
    const calling = it.call(late, () => 'again');
    await seal(it);
    expect([await it.run(calling), late.sent]).toEqual(['first', ['read', 'taken', 'read']]);
  });

  test('makes room for the next run once it has expired', async () => {
    const it = await seal();
    await it.advance(HOUR_MS + 5_000);
    expect([await it.pay('second'), await it.pay('third')]).toEqual(['second', 'second']);
    expect(it.row).not.toHaveProperty('sealed');
  });

  test('can be forgotten, but not as an unfinished run', async () => {
    const it = await seal();
    expect(await it.run(it.control.forget({ unfinished: true }))).toBe(false);
    expect(await it.run(it.control.forget())).toBe(true);
    expect([await it.state(), await it.pay('second')]).toEqual(['forgotten', 'second']);
  });

  test('is too late to cancel', async () => {
    const it = await seal();
    const options = { result: 'gone', isCompleted: () => false, undo() {}, undoAfterMs: 0 };
    expect(await it.run(it.control.cancel({ ...options, force: true }))).toBe('too-late');
  });
});
