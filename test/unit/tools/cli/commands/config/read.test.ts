import { expect, test } from 'vitest';
import { config } from '../../../../../../lib/config/index.ts';
import { Fleet, LIMITS, OFF, STAGED } from './fleet.ts';

test('get prints the old version until a rollout has reached 100%, and names the newest', async () => {
  const fleet = await Fleet.with();
  await fleet.run(fleet.colleague.publish(OFF, STAGED));
  const { data, text } = await fleet.type('get limits');
  expect(data).toEqual(LIMITS);
  const [, advised = ''] = /version 2 is being rolled out.*`holdfast config (.*)`/.exec(text) ?? [];
  expect((await fleet.type(advised)).data).toEqual(OFF);
  await fleet.advance(125_000);
  expect(JSON.parse((await fleet.type('get limits')).text)).toEqual(OFF);
  await fleet.run(fleet.colleague.rollout.abort());
  expect(JSON.parse((await fleet.type('get limits')).text)).toEqual(LIMITS);
});

test('get finds no document during the rollout of a first version', async () => {
  const fleet = new Fleet();
  await fleet.run(fleet.colleague.publish(LIMITS, STAGED));
  const { exitCode, text } = await fleet.type('get limits');
  expect(exitCode).toBe(1);
  expect(text).toContain('`holdfast config get limits --version 1`');
});

test('history counts the kept versions that its text leaves out, and its JSON has all', async () => {
  const fleet = new Fleet();
  const limits = config(fleet.process('job').holdfast, 'limits', { versions: 25 });
  for (let value = 1; value <= 40; value += 1) await fleet.run(limits.publish(value));
  await fleet.advance(1_000);
  expect((await fleet.type('history limits')).text).toMatch(/\n21 .*\n.*kept: 5\b.*--limit 25\.$/);
  expect((await fleet.type('history limits --limit 25')).text).toMatch(/\n16 .*$/);
  expect((await fleet.type('history limits --json')).data).toHaveLength(25);
  expect((await fleet.type('history limits --json --limit 3')).data).toHaveLength(3);
});

test('diff, a dry run, and an update see that only the order of keys changes', async () => {
  const fleet = await Fleet.with({ routes: { cart: 1, all: 2 } });
  const shown =
    '- order of keys in routes: ["cart","all"]\n+ order of keys in routes: ["all","cart"]';
  const file = { routes: { all: 2, cart: 1 } };
  expect((await fleet.type('set limits limits.json --dry-run', { file })).text).toContain(shown);
  await fleet.type('update limits --set-json routes={"all":2,"cart":1}');
  expect((await fleet.type('diff limits')).text).toBe(shown);
  await fleet.run(fleet.colleague.publish({ routes: { first: 0, all: 2 } }));
  expect((await fleet.type('diff limits')).text).not.toContain('order');
});
