import { expect, test } from 'vitest';
import { once, onceControl } from '../../../lib/api/once.ts';
import type { WriteStatement } from '../../../lib/table/engine.ts';
import type { Interceptor } from '../../../lib/testing/index.ts';
import { sleep } from '../../../lib/util/clock.ts';
import { Stage } from '../../support/stage.ts';

function open() {
  const stage = new Stage();
  const puts: WriteStatement[] = [];
  const atTable: Interceptor = ({ operation, request }, next) => {
    if (operation === 'write' && request.kind === 'put') puts.push(request);
    return next();
  };
  const worker = stage.process('worker', { atTable });
  const control = onceControl(stage.process('ada', { atTable }).holdfast, 'it');
  const status = () => stage.run(control.status({ content: true }));
  return { stage, worker, puts, control, status };
}

test('a long run is running until its process has died', async () => {
  const { stage, worker, status } = open();
  expect(await status()).toBeUndefined();
  void once(worker.holdfast, 'it', () => sleep(worker.clock, 600_000));
  await stage.advance(60_000);
  expect(await status()).toMatchObject({ state: 'running', by: 'worker', runsAgain: false });
  worker.clock.stop();
  await stage.advance(20_000);
  expect(await status()).toMatchObject({ state: 'died', by: 'worker', runsAgain: true });
});

test.each([
  [{ keepMs: 5_000 }, 0, { until: expect.any(Number), runsAgain: true, result: 0 }],
  [{ keepMs: Infinity }, null, { until: undefined, runsAgain: false, result: null }],
  [{}, 1n, { runsAgain: false, errorName: 'ResultNotStoredError' }],
])('the status of a success with %o and %s says if it is kept', async (options, value, facts) => {
  const { stage, worker, status } = open();
  await stage.run(once(worker.holdfast, 'it', () => value, { ...options, ignoreResult: true }));
  await stage.advance(10_000);
  expect(await status()).toMatchObject({ state: 'succeeded', by: 'worker', ...facts });
});

test('late copies neither bring a forgotten result back nor forget the next one', async () => {
  const { stage, worker, puts, control, status } = open();
  const pay = (value: string) =>
    stage.run(once(worker.holdfast, 'it', () => value, { fingerprint: value }));
  const replay = () => stage.run(Promise.all(puts.map((put) => stage.engine.write(put))));
  await pay('first');
  expect(await stage.run(control.forget())).toBe(true);
  expect(await stage.run(control.forget())).toBe(false);
  await replay();
  expect(await status()).toMatchObject({ state: 'forgotten', by: 'ada' });
  expect(await pay('second')).toBe('second');
  expect(await replay()).toMatchObject(Array(3).fill({ kind: 'refused' }));
  expect(await status()).toMatchObject({ state: 'succeeded', result: 'second' });
});
