/** The payment handler beside a provider that takes no idempotency key, and the operator's task. */
import { expect, test } from 'vitest';
import { once, onceControl } from '../../lib/api/once.ts';
import { DAY_MS } from '../../lib/core/util/clock.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { captureWarnings } from '../support/stage/warnings.ts';
import { findBlock } from './blocks.ts';
import { type Edit, findRecipe } from './load.ts';

const REQUEST = {
  headers: { 'idempotency-key': '1' },
  requestContext: { authorizer: { jwt: { claims: { sub: 'zoe' } } } },
  body: '{}',
};

/** The provider charges and never answers. The client retries after 29 days. */
async function payTwice(edit?: Edit) {
  const table = new VirtualTable();
  const recipe = findRecipe<(event: object) => Promise<unknown>>(['handler', 'charge'], edit);
  let charges = 0;
  const payments = table.function(
    'payments',
    ({ holdfast, sleep }) => {
      const charge = async (_payment: unknown, _key: string, signal: AbortSignal) => {
        charges += 1;
        await sleep(60_000, signal);
        signal.throwIfAborted();
      };
      const findCharge = async () => (charges > 0 ? { statusCode: 201 } : undefined);
      // Node's own timeout would run in real time.
      const timeout = (durationMs: number) => {
        const controller = new AbortController();
        void sleep(durationMs).then(() => controller.abort());
        return controller.signal;
      };
      const signals = { any: AbortSignal.any, timeout };
      return recipe({ holdfast, charge, findCharge, AbortSignal: signals });
    },
    { timeoutMs: 10_000 },
  );
  const pay = () => table.clock.run(payments.invoke(REQUEST).catch(String));
  await pay();
  await table.clock.advance(29 * DAY_MS);
  const control = onceControl(table.process('ada').holdfast, '["charge","zoe","1"]');
  const { state } = (await table.clock.run(control.status())) ?? {};
  await pay();
  return { state, charges };
}

test('a payment that times out has failed, and its retry asks the provider', async () => {
  captureWarnings();
  expect(await payTwice()).toEqual({ state: 'failed', charges: 1 });
  const withoutTimeout = { find: ', AbortSignal.timeout(leftMs)', replace: '' };
  expect(await payTwice(withoutTimeout)).toMatchObject({ state: 'died' });
  expect(await payTwice({ find: 'earlier ?? ', replace: '' })).toMatchObject({ charges: 2 });
  const forOneDay = { find: 'keepMs: 30 * 86_400_000, ', replace: '' };
  expect(await payTwice(forOneDay)).toEqual({ state: undefined, charges: 2 });
});

test('a payment that is marked as done is not charged by a retry after 29 days', async () => {
  const isChargedAgain = async (edit?: Edit) => {
    const table = new VirtualTable();
    const { holdfast } = table.process('shop');
    const pay = (work: () => unknown) =>
      table.clock.run(once(holdfast, 'payment/7', work, { keepMs: 30 * DAY_MS }));
    await expect(pay(() => Promise.reject(new Error('no answer')))).rejects.toThrow('no answer');
    const markAsDone = findBlock({ path: 'docs/idempotency.md', has: 'const known' }, edit);
    await table.clock.run(markAsDone({ holdfast: table.process('ada').holdfast }));
    await table.clock.advance(29 * DAY_MS);
    return (await pay(() => 'again')) === 'again';
  };
  expect(await isChargedAgain()).toBe(false);
  expect(await isChargedAgain({ find: ', { keepMs: 30 * 86_400_000 }', replace: '' })).toBe(true);
});
