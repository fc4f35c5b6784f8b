/** A missing attribute has its default: reads show it, `add` starts from it, a write stores it. */
import { isDeepStrictEqual as same } from 'node:util';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { guarantee } from '../../../mutation/control.ts';
import { KEY, withSchema } from '../../../support/features/schemas.ts';

const id = z.string();
const user = z.object({ id, name: z.string(), credits: z.number().min(0).default(100) });
const bonus = { add: { credits: 5 } };

/** Its default differs each time, like a random one. */
function withToken() {
  let count = 0;
  return z.object({ id, name: z.string().optional(), token: z.number().default(() => ++count) });
}

guarantee(
  'a read shows defaults at any depth and writes nothing, and the next write stores them',
  {
    without: {
      'schema-read-lacks-defaults': 'readShowsDefaults',
      'schema-write-lacks-defaults': 'writeStoresDefaults',
    },
  },
  async (library) => {
    const schema = user.extend({ rooms: z.array(z.object({ beds: z.int().default(1) })) });
    const old = { ...KEY, name: 'Ada', rooms: [{ beds: 2 }, { view: 'lake' }] };
    const full = { ...old, credits: 100, rooms: [{ beds: 2 }, { view: 'lake', beds: 1 }] };
    const { items, run, stored } = withSchema(schema, old, library);
    const shown = await run((tx) => items.get(tx, KEY));
    const afterRead = stored();
    await run((tx) => items.update(tx, KEY, { set: { name: 'Eve' } }));
    return {
      readShowsDefaults: same(shown, full),
      readWritesNothing: same(afterRead, old),
      writeStoresDefaults: same(stored(), { ...full, name: 'Eve' }),
    };
  },
);

guarantee(
  'an add starts from the default, once',
  { without: { 'schema-add-starts-from-zero': 'startsFromDefault' } },
  async (library) => {
    const { items, run, stored } = withSchema(user, { name: 'Ada' }, library);
    const shown = await run(async (tx) => {
      items.update(tx, KEY, bonus);
      const item = await items.get(tx, KEY);
      items.update(tx, KEY, bonus);
      return item?.credits;
    });
    return { startsFromDefault: shown === 105, addsDefaultOnce: stored()?.credits === 110 };
  },
);

guarantee(
  'after a write through the schema, the steps of tx see its defaults',
  {
    without: {
      'schema-hides-defaults-from-tx': 'readSeesDefault',
      'schema-leaves-an-add-to-tx': 'addSeesDefault',
    },
  },
  async (library) => {
    const { items, run, stored } = withSchema(user, undefined, library);
    const shown = await run(async (tx) => {
      items.put(tx, { ...KEY, name: 'Ada' });
      tx.update('items', KEY, { add: { credits: -101 } });
      const overdrawn = await tx.get('items', KEY);
      items.update(tx, KEY, bonus);
      await tx.check('items', KEY, (item) => item?.credits === 4);
      return overdrawn?.credits;
    });
    return { readSeesDefault: shown === -1, addSeesDefault: stored()?.credits === 4 };
  },
);

guarantee(
  'a set replaces a sum together with its default',
  { without: 'schema-start-outlives-a-set' },
  async (library) => {
    const { items, run, stored } = withSchema(user, { name: 'Ada' }, library);
    await run((tx) => [bonus, { set: { credits: 7 } }].map((each) => items.update(tx, KEY, each)));
    return stored()?.credits === 7;
  },
);

guarantee(
  'an add finds its default under a rule across attributes, also after another step',
  { without: 'schema-start-ignores-earlier-items' },
  async (library) => {
    const schema = z
      .object({ id, left: z.int(), sold: z.int().default(0) })
      .refine(({ left, sold }) => left + sold === 10);
    const { items, run, stored } = withSchema(schema, { left: 10 }, library);
    await run((tx) => {
      items.update(tx, KEY, { set: { left: 9 } });
      items.update(tx, KEY, { add: { sold: 1 } });
    });
    return same(stored(), { ...KEY, left: 9, sold: 1 });
  },
);

guarantee(
  'an add whose default is hidden by a rule is refused, and does not start from 0',
  { without: 'schema-start-trusts-any-issue' },
  async (library) => {
    const schema = user
      .extend({ limit: z.int() })
      .refine(({ credits, limit }) => credits <= limit, { path: ['credits'] });
    const { items, run } = withSchema(schema, undefined, library);
    const changes = { set: { name: 'Ada', limit: 50 }, ...bonus, mustExist: false };
    return (await run((tx) => items.update(tx, KEY, changes))) === 'item-invalid';
  },
);

guarantee(
  'a write stores the random default that a read has shown',
  { without: 'schema-draws-defaults-again' },
  async (library) => {
    const { items, run, stored } = withSchema(withToken(), {}, library);
    const shown = await run(async (tx) => {
      const reads = await Promise.all([items.get(tx, KEY), items.get(tx, KEY)]);
      items.update(tx, KEY, { set: { name: 'Ada' } });
      return reads.map((item) => item?.token);
    });
    return same(shown, [stored()?.token, stored()?.token]);
  },
);

guarantee(
  'a removed attribute gets a new default',
  { without: 'schema-default-outlives-a-remove' },
  async (library) => {
    const { items, run, stored } = withSchema(withToken(), {}, library);
    const shown = await run(async (tx) => {
      const item = await items.get(tx, KEY);
      items.update(tx, KEY, { remove: ['token'] });
      return item?.token;
    });
    return Number(stored()?.token) > Number(shown);
  },
);

guarantee(
  'a put gets the defaults of its own member of a union',
  { without: 'schema-default-outlives-a-put' },
  async (library) => {
    const plan = (name: string, seats: number) =>
      z.object({ id, plan: z.literal(name), seats: z.int().default(seats) });
    const schema = z.discriminatedUnion('plan', [plan('free', 1), plan('team', 10)]);
    const { items, run, stored } = withSchema(schema, { plan: 'free' }, library);
    await run(async (tx) => {
      await items.get(tx, KEY);
      items.put(tx, { ...KEY, plan: 'team' });
    });
    return stored()?.seats === 10;
  },
);

guarantee(
  'a default that breaks its own schema is refused',
  { without: 'schema-trusts-defaults' },
  async (library) => {
    const schema = z.object({ id, seats: z.int().min(1).default(0) });
    const { items, run } = withSchema(schema, undefined, library);
    return (await run((tx) => items.put(tx, KEY))) === 'item-invalid';
  },
);

guarantee(
  'a default that DynamoDB cannot store is refused',
  { without: 'schema-alters-a-default' },
  async (library) => {
    const schema = z.object({ id, tags: z.set(z.string()).nullable().default(new Set()) });
    const { items, run } = withSchema(schema, undefined, library);
    return (await run((tx) => items.put(tx, KEY))) === 'item-invalid';
  },
);

test('an add that creates its item starts a required attribute from 0', async () => {
  const { items, transact, stored } = withSchema(user.extend({ visits: z.int() }));
  const changes = { set: { name: 'Ada' }, add: { visits: 1, credits: -5 }, mustExist: false };
  await transact((tx) => items.update(tx, KEY, changes));
  expect(stored()).toEqual({ ...KEY, name: 'Ada', visits: 1, credits: 95 });
});

test('before any write through the schema, an add of tx starts from 0', async () => {
  const { items, transact, stored } = withSchema(user, { name: 'Ada' });
  await transact(async (tx) => {
    await items.get(tx, KEY);
    tx.update('items', KEY, bonus);
    items.update(tx, KEY, { set: { name: 'Eve' } });
  });
  expect(stored()?.credits).toBe(5);
});

test.each([
  [
    'inside a default',
    z.object({ isOn: z.boolean().default(true) }).default({} as never),
    { isOn: true },
  ],
  ['of a coerced boolean', z.coerce.boolean().default(false), false],
  ['of a coerced string', z.coerce.string().default('none'), 'none'],
  ['of any value', z.unknown().default(null), null],
  ['of a set', z.set(z.string()).default(new Set(['new'])), new Set(['new'])],
])('a write stores the default %s', async (_, value, expected) => {
  const { items, transact, stored } = withSchema(z.object({ id, value }));
  await transact((tx) => items.put(tx, KEY));
  expect(stored()).toEqual({ ...KEY, value: expected });
});

test('the number of validations does not grow with the places that lack a default', async () => {
  const countFor = async (length: number) => {
    let count = 0;
    const lines = z.record(z.string(), z.object({ count: z.int().default(1) }));
    const counted = z.unknown().refine(() => ++count > 0);
    const { items, transact } = withSchema(counted.pipe(z.object({ id, lines })));
    const entries = Array.from({ length }, (_, index) => [`line-${index}`, {}]);
    await transact((tx) => items.put(tx, { ...KEY, lines: Object.fromEntries(entries) }));
    return count;
  };
  expect([await countFor(1), await countFor(100)]).toEqual([3, 3]);
});

guarantee(
  'a write stores the random default inside a default that a read has shown',
  { without: 'schema-draws-inner-defaults-again' },
  async (library) => {
    const api = withToken().pick({ token: true });
    const inner = z.object({
      api: api.default({} as never),
      list: z.array(api).default([{} as never]),
    });
    const schema = z.object({ id, inner: inner.default({} as never) });
    const { items, run, stored } = withSchema(schema, undefined, library);
    const shown = await run(async (tx) => {
      await items.insert(tx, KEY);
      return Promise.all([items.get(tx, KEY), items.get(tx, KEY)]);
    });
    return same(shown, [stored(), stored()]);
  },
);

guarantee(
  'two schemas store the random defaults that their reads have shown in one map',
  { without: 'schema-forgets-the-defaults-of-the-next' },
  async (library) => {
    let count = 0;
    const schemaWith = (name: string) =>
      z.object({ id, api: z.object({ [name]: z.number().default(() => ++count) }) });
    const { items, tableOf, run, stored } = withSchema(schemaWith('key'), { api: {} }, library);
    const other = tableOf(schemaWith('token'));
    const shown = await run(async (tx) => {
      for (const each of [items, other]) each.update(tx, KEY, {});
      await items.get(tx, KEY);
      return other.get(tx, KEY);
    });
    return same(shown, stored());
  },
);

guarantee(
  "a second schema's default must fit the first",
  { without: 'schema-misses-later-defaults' },
  async (library) => {
    const limited = z.object({ id, credits: z.number().max(50).optional() });
    const { items, tableOf, run } = withSchema(limited, { name: 'Ada' }, library);
    const ending = await run((tx) => {
      items.update(tx, KEY, {});
      tableOf(user).update(tx, KEY, { set: { name: 'Eve' } });
    });
    return ending === 'item-invalid';
  },
);

test("a second schema's default may be unknown to the first", async () => {
  const prefs = z.object({ theme: z.string() });
  const newer = z.object({ id, prefs: prefs.extend({ language: z.string().default('en') }) });
  const { items, tableOf, transact, stored } = withSchema(z.object({ id, prefs }));
  await transact((tx) => {
    items.put(tx, { ...KEY, prefs: { theme: 'dark' } });
    tableOf(newer).update(tx, KEY, {});
  });
  expect(stored()?.prefs).toEqual({ theme: 'dark', language: 'en' });
});
