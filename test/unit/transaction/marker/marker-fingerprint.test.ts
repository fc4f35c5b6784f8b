import { expect, test } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import { increment, open } from '../shop.ts';

guarantee(
  'a key is refused for another payload',
  { without: 'transaction-fingerprint-ignored' },
  async (library) => {
    const { stage, shop, end } = open(library);
    const call = (fingerprint: unknown) => end(shop.transact(increment, { key: 'k', fingerprint }));
    const together = await Promise.all([call({ a: 1, b: 2 }), call({ a: 2 })]);
    const replay = { value: 2, isReplay: true };
    expect([
      await call({ b: 2, a: 1 }),
      await end(shop.transact(increment, { key: 'k' })),
    ]).toMatchObject([replay, replay]);
    expect(stage.storedValue('a')).toBe('2');
    return [together[1], await call({ a: 2 })].every((code) => code === 'fingerprint-mismatch');
  },
);

test('a fingerprint needs a key, and is not compared with a commit that had none', async () => {
  const { shop, end } = open();
  expect(await end(shop.transact(increment, { fingerprint: 1 }))).toBe('invalid-argument');
  await end(shop.transact(increment, { key: 'k' }));
  expect(await end(shop.transact(increment, { key: 'k', fingerprint: 1 }))).toMatchObject({
    isReplay: true,
  });
});

test('a date counts as its text, and the order of a set makes no difference', async () => {
  const { shop, end } = open();
  const call = (at: unknown, ...tags: unknown[]) =>
    end(shop.transact(increment, { key: 'k', fingerprint: { at, tags: new Set(tags) } }));
  await call(new Date(0), 1n, 'a');
  expect(await call(new Date(0).toISOString(), 'a', 1n)).toMatchObject({ isReplay: true });
  expect(await call(new Date(1), 1n, 'a')).toBe('fingerprint-mismatch');
});

test("a group commit's fingerprint must not return undefined", async () => {
  const { shop, end } = open();
  const options = { key: String, fingerprint: () => undefined };
  expect(await end(shop.transactAllSettled(['k'], increment, options))).toMatchObject([
    { reason: { argument: 'fingerprint' } },
  ]);
});
