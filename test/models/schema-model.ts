/** Steps on items with a schema, and a model of them that knows the defaults beforehand. */
import * as fc from 'fast-check';

export const IDS = ['a', 'b'] as const;
/** High enough that no default breaks the rule by itself, which would hide it from an `add`. */
export const TOTAL_MAX = 30;
const DEFAULTS: Readonly<Partial<Record<Counter, number>>> = { credits: 10, debts: 0 };

type Counter = 'visits' | 'credits' | 'debts';

interface Values extends Partial<Record<Counter, number>> {
  name?: string;
  address?: { country?: string };
  /** No schema knows this attribute. */
  extra?: string;
}

export type Item = Values & { id: string };

interface Changes {
  readonly set: Values;
  readonly add: Partial<Record<Counter, number>>;
  readonly remove: readonly ('name' | 'address' | Counter)[];
}

/** A step that is not checked is one of `tx`. Reads are always checked. */
export type Step = { readonly id: string; readonly isChecked: boolean } & (
  | { readonly kind: 'get' }
  | { readonly kind: 'delete' }
  | { readonly kind: 'put' | 'insert'; readonly values: Values }
  | { readonly kind: 'update'; readonly changes: Changes }
);

function steps(id: string): fc.Arbitrary<Step> {
  const values = {
    name: fc.constantFrom('ada', 'ada', 'ada', 'bob', 'bob', 'Eve'),
    visits: fc.nat(3),
    credits: fc.integer({ min: -1, max: 21 }),
    debts: fc.integer({ min: 0, max: 21 }),
    address: fc.constantFrom({}, { country: 'NZ' }),
    // With the id, because the value of another item that the transaction has read would pass too.
    extra: fc.constantFrom(`${id}1`, `${id}1`, `${id}2`),
  };
  const amount = fc.integer({ min: -8, max: 8 });
  const changes = fc.record({
    set: someOf(values),
    add: fc.record({ visits: amount, credits: amount, debts: amount }, { requiredKeys: [] }),
    remove: fc.constantFrom([], [], [], [], [], ['credits'], ['address'], ['name'], ['visits']),
  });
  const whole = fc
    .tuple(fc.record({ name: values.name, visits: values.visits }), someOf(values))
    .map(([required, others]) => ({ ...required, ...others }));
  const common = { id: fc.constant(id), isChecked: fc.constantFrom(true, true, true, false) };
  const update = fc.record({ ...common, kind: fc.constant('update'), changes });
  return fc.oneof(
    { weight: 3, arbitrary: fc.record({ ...common, kind: fc.constant('get') }) },
    { weight: 1, arbitrary: fc.record({ ...common, kind: fc.constant('delete') }) },
    {
      weight: 4,
      arbitrary: fc.record({ ...common, kind: fc.constantFrom('put', 'insert'), values: whole }),
    },
    { weight: 6, arbitrary: update },
  );
}

/** Has each attribute in about a fifth of the cases, so that most writes fit. */
function someOf(values: Record<keyof Values, fc.Arbitrary<unknown>>): fc.Arbitrary<Values> {
  const entries = Object.entries(values).map(([name, value]) => fc.tuple(fc.constant(name), value));
  return fc.array(fc.oneof(...entries), { maxLength: 2 }).map(Object.fromEntries);
}

export const stepLists = fc.array(fc.oneof(...IDS.map(steps)), { minLength: 1, maxLength: 5 });

/** An item in a transaction. */
interface Entry {
  item: Item | undefined;
  /** Set once the item is written through the schema. */
  check?: { readonly writesExtra: boolean } | undefined;
}

/** Runs a transaction on `stored`. Returns the outcomes of its steps, or the code of its error. */
export function predict(stored: Map<string, Item>, all: readonly Step[]): unknown {
  const entries = new Map<string, Entry>();
  const outcomes = all.map((step) => {
    const entry = entries.get(step.id) ?? { item: stored.get(step.id) };
    entries.set(step.id, entry);
    return take(entry, step) ?? null;
  });
  for (const [id, entry] of entries) {
    if (entry.item === undefined || entry.check === undefined) continue;
    entry.item = withDefaults(entry.item);
    const { extra } = entry.item;
    const isNew = entry.check.writesExtra && extra !== undefined && extra !== stored.get(id)?.extra;
    if (isNew || !fits(entry.item)) return 'item-invalid';
  }
  for (const [id, { item }] of entries) {
    if (item) stored.set(id, item);
    else stored.delete(id);
  }
  return outcomes;
}

function take(entry: Entry, step: Step): Item | string | undefined {
  const { id, isChecked } = step;
  if (step.kind === 'get') {
    const item = entry.item && withDefaults(entry.item);
    return item === undefined || fits(item) ? item : 'item-invalid';
  }
  if (step.kind === 'delete') {
    Object.assign(entry, { item: undefined, check: undefined });
  } else if (step.kind === 'update') {
    entry.item = updated(
      entry.item ?? { id },
      step.changes,
      isChecked || entry.check ? DEFAULTS : {},
    );
    const writesExtra = entry.check?.writesExtra || 'extra' in step.changes.set;
    if (isChecked) entry.check = { writesExtra };
  } else {
    if (step.kind === 'insert' && entry.item) return 'check-failed';
    entry.item = { ...step.values, id };
    if (isChecked) entry.check = { writesExtra: 'extra' in step.values };
  }
  return undefined;
}

function updated(before: Item, { set, add, remove }: Changes, starts: typeof DEFAULTS): Item {
  const item = { ...before, ...set };
  for (const [name, amount] of Object.entries(add) as [Counter, number][])
    item[name] = (item[name] ?? starts[name] ?? 0) + amount;
  for (const name of remove) delete item[name];
  return item;
}

function withDefaults(item: Item): Item {
  const { address } = item;
  return { ...DEFAULTS, ...item, ...(address && { address: { country: 'CH', ...address } }) };
}

function fits({ name, visits, credits = 0, debts = 0 }: Item): boolean {
  const areInRange = [credits, debts].every((amount) => amount >= 0 && amount <= 20);
  const isComplete = name !== undefined && visits !== undefined;
  return isComplete && name === name.toLowerCase() && areInRange && credits + debts <= TOTAL_MAX;
}
