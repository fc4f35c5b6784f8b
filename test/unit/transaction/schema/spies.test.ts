/** A program may replace the methods of its `tx`, to assert or to log its steps. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { KEY, withSchema } from '../../../support/features/schemas.ts';

const user = z.object({ id: z.string(), credits: z.number().min(0).default(100) });
const STEPS = ['get', 'getAll', 'check', 'put', 'insert', 'update', 'delete'];

/** Returns the list to which each step of `tx` adds its name. */
function spyOn(tx: object): string[] {
  const seen: string[] = [];
  for (const name of STEPS) {
    const original = Reflect.get(tx, name).bind(tx);
    Reflect.set(tx, name, (...given: unknown[]) => {
      seen.push(name);
      return original(...given);
    });
  }
  return seen;
}

test("a spy on tx sees a table's reads, which show defaults, unlike the reads of tx", async () => {
  const { items, run } = withSchema(user, {});
  const full = { ...KEY, credits: 100 };
  await run(async (tx) => {
    const seen = spyOn(tx);
    const reads = [items.get(tx, KEY), items.getAll(tx, [KEY]), tx.get(items.name, KEY)];
    const check = items.check(tx, KEY, (item) => item?.credits === 100);
    expect(await Promise.all([...reads, check])).toEqual([full, [full], KEY, undefined]);
    expect(seen).toEqual(['get', 'getAll', 'get', 'check']);
  });
});

test.each(['put', 'insert', 'update'] as const)(
  "a spy on tx sees a table's %s, which is still checked",
  async (step) => {
    const { items, run } = withSchema(user, undefined);
    let seen: string[] = [];
    const writing = run((tx) => {
      seen = spyOn(tx);
      if (step === 'update')
        return items.update(tx, KEY, { set: { credits: -1 }, mustExist: false });
      return items[step](tx, { ...KEY, credits: -1 });
    });
    expect(await writing).toBe('item-invalid');
    expect(seen).toEqual([step]);
  },
);
