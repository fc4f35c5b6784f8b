import { expect, test } from 'vitest';
import { config } from '../../../../lib/config/index.ts';
import { transactions } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { Configs } from '../../../support/features/configs.ts';

const many = (count: number) => Array.from({ length: count }, (_, index) => index);

async function kept(configs: Configs): Promise<number> {
  await configs.stage.advance(1_000);
  return configs.rows('version#').length;
}

test('a publisher that names no number of versions keeps as many as the last that did', async () => {
  const configs = new Configs();
  const [a, b] = await configs.stage.processes('a', 'b');
  const operator = configs.of(b);
  await configs.publishes(configs.of(a, { versions: 1_000 }), 1);
  await configs.publishes(operator, ...many(109));
  expect(await kept(configs)).toBe(110);
  await configs.publishes(configs.of(a, { versions: 50 }), 1);
  await configs.publishes(operator, ...many(9));
  expect(await kept(configs)).toBe(50);
});

test('nothing is removed while the stored number of versions cannot be read', async () => {
  const configs = new Configs();
  const [a, b] = await configs.stage.processes('a', 'b');
  await configs.publishes(configs.of(a, { versions: 1_000 }), ...many(109));
  b.network.onEvery({ kind: 'drop' }, (call) => JSON.stringify(call).includes('retention'));
  await configs.publishes(configs.of(b), 1);
  await configs.stage.advance(10_000);
  expect(await kept(configs)).toBe(110);
});

test('in Lambda, neither storing nor reading the number of versions adds a round trip', async () => {
  const configs = new Configs();
  const { stage } = configs;
  for (const versions of [undefined, 1_000]) {
    const { holdfast } = stage.process(`keeps ${versions}`, { mode: 'lambda' });
    const limits = config(holdfast, `it ${versions}`, { versions });
    await stage.run(limits.history());
    const startMs = stage.clock.monotonicMs();
    for (const value of many(20)) await stage.run(limits.publish(value));
    expect(stage.clock.monotonicMs() - startMs).toBe(20 * 4 * stage.travelMs);
  }
});

test('a transaction stores the number of versions with its commit', async () => {
  const configs = new Configs();
  const [a, b] = await configs.stage.processes('a', 'b');
  const store = transactions(a.holdfast, { tables: {} });
  const startMs = configs.stage.clock.monotonicMs();
  await configs.stage.run(
    store.transact((tx) => tx.publish(configs.of(a, { versions: 10 }), { uploads: 1 })),
  );
  expect(configs.stage.clock.monotonicMs() - startMs).toBe(4 * configs.stage.travelMs);
  await configs.publishes(configs.of(b), ...many(19));
  expect(await kept(configs)).toBe(10);
});

test('a full transaction stores the number of versions after its commit', async () => {
  const configs = new Configs();
  const [a, b] = await configs.stage.processes('a', 'b');
  const others = many(48).map((index) => config(a.holdfast, `other ${index}`, { versions: 10 }));
  const documents = [...others, configs.of(a, { versions: 10 })];
  const store = transactions(a.holdfast, { tables: {} });
  await configs.stage.run(
    store.transact((tx) => Promise.all(documents.map((each) => tx.publish(each, 1)))),
  );
  await configs.publishes(configs.of(b), ...many(19));
  await configs.stage.advance(1_000);
  expect(await configs.stage.run(configs.of(b).history())).toHaveLength(10);
});

guarantee(
  'the history: a late request does not bring back an earlier number of versions',
  { without: 'retention-taken-back' },
  async (library) => {
    const configs = new Configs(library);
    const [a, b] = await configs.stage.processes('a', 'b');
    a.network.onNextWrite({ kind: 'delay', byMs: 60_000 }, (statement) =>
      JSON.stringify(statement).includes('retention'),
    );
    await configs.publishes(configs.of(a, { versions: 10 }), 1);
    await configs.publishes(configs.of(b, { versions: 1_000 }), 2);
    await configs.stage.advance(70_000);
    await configs.publishes(configs.of(b), ...many(18));
    return (await kept(configs)) === 20;
  },
);
