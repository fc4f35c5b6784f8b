/** Generated steps on a table with a schema must do what they do to a plain model. */
import { type } from 'arktype';
import * as fc from 'fast-check';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { StandardSchema, Transaction } from '../../lib/transaction/index.ts';
import { expectFound } from '../mutation/control.ts';
import { type Library, loadLibrary } from '../mutation/load.ts';
import { endingOf, TransactionStage } from '../support/features/transactions.ts';
import { checkProperty } from '../support/runner/check-property.ts';
import { propertySeed } from '../support/runner/seed.ts';
import { IDS, type Item, predict, type Step, stepLists, TOTAL_MAX } from './schema-model.ts';

const isWithinTotal = ({ credits, debts }: { credits: number; debts: number }) =>
  credits + debts <= TOTAL_MAX;

const zodItem = z.object({
  id: z.string(),
  name: z.string().toLowerCase(),
  visits: z.number(),
  credits: z.number().min(0).max(20).default(10),
  debts: z.number().min(0).max(20).default(0),
  address: z.object({ country: z.string().default('CH') }).optional(),
});
const amount = v.pipe(v.number(), v.minValue(0), v.maxValue(20));

/** The rules of `schema-model.ts`, in each library. */
const SCHEMAS: Readonly<Record<string, StandardSchema<unknown, object>>> = {
  zod: zodItem.refine(isWithinTotal),
  'asynchronous zod': zodItem.refine(async (item) => isWithinTotal(item)),
  valibot: v.pipe(
    v.object({
      id: v.string(),
      name: v.pipe(v.string(), v.toLowerCase()),
      visits: v.number(),
      credits: v.optional(amount, 10),
      debts: v.optional(amount, 0),
      address: v.optional(v.object({ country: v.optional(v.string(), 'CH') })),
    }),
    v.check((item) => isWithinTotal(item)),
  ),
  ArkType: type({
    '+': 'delete',
    id: 'string',
    name: 'string.lower',
    visits: 'number',
    credits: '0 <= number <= 20 = 10',
    debts: '0 <= number <= 20 = 0',
    'address?': { country: 'string = "CH"' },
  }).narrow(isWithinTotal),
};

/** Each call has the steps of several transactions, for a loop or for a group commit. */
const calls = fc.array(
  fc.record({ isGroup: fc.boolean(), inputs: fc.array(stepLists, { minLength: 1, maxLength: 4 }) }),
  { minLength: 1, maxLength: 4 },
);

function property(library: Library, name: string) {
  const schema = SCHEMAS[name] as StandardSchema<Item>;
  const items = library.typedTable('items', { schema }).keyedBy('id');
  const unchecked = library.typedTable<Item>('items').keyedBy('id');

  async function take(tx: Transaction, step: Step): Promise<unknown> {
    const [table, key] = [step.isChecked ? items : unchecked, { id: step.id }];
    if (step.kind === 'get') return items.get(tx, key);
    if (step.kind === 'delete') return table.delete(tx, key);
    if (step.kind === 'update') return table.update(tx, key, { ...step.changes, mustExist: false });
    return table[step.kind](tx, { ...step.values, ...key });
  }

  async function body(tx: Transaction, steps: readonly Step[]): Promise<unknown[]> {
    const outcomes = [];
    for (const step of steps) outcomes.push((await endingOf(take(tx, step))) ?? null);
    return outcomes;
  }

  return fc.property(calls, async (all) => {
    const stage = new TransactionStage(library);
    const shop = stage.client();
    const model = new Map<string, Item>();
    for (const [call, { isGroup, inputs }] of all.entries()) {
      const key = ([index]: [number, unknown]) => `${call}/${index}`;
      const results = isGroup
        ? await stage.run(
            shop.transactAllSettled(inputs.entries(), (tx, [, steps]) => body(tx, steps), { key }),
          )
        : [];
      for (const steps of isGroup ? [] : inputs) {
        const ending = Promise.allSettled([shop.transact((tx) => body(tx, steps))]);
        results.push(...(await stage.run(ending)));
      }
      const endings = results.map((each) =>
        each.status === 'fulfilled' ? each.value.value : (each.reason.code ?? each.reason),
      );
      expect(endings, 'endings').toEqual(inputs.map((steps) => predict(model, steps)));
      const stored = await stage.run(shop.read(IDS.map((id) => ['items', { id }])));
      expect(stored, 'stored items').toEqual(IDS.map((id) => model.get(id)));
    }
  });
}

test.each(Object.keys(SCHEMAS))('a table with a schema of %s follows the model', async (name) => {
  await fc.assert(property(await loadLibrary(), name), { seed: propertySeed(), numRuns: 100 });
});

test.each([
  'schema-update-stays-blind',
  'schema-add-starts-from-zero',
  'schema-write-lacks-defaults',
  'schema-accepts-transforms',
  'schema-stores-new-attributes',
  'schema-forgets-its-item',
] as const)('the model of schemas finds the bug %s', async (mutant) => {
  const options = { seed: 1, numRuns: 300, endOnFailure: true };
  const { errorInstance } = await checkProperty(
    property(await loadLibrary(mutant), 'zod'),
    options,
  );
  expectFound(mutant, errorInstance ?? undefined, /AssertionError: (endings|stored items)/);
});
