/** The steps of a transaction, each beside what it does to a plain model. */
import * as fc from 'fast-check';
import type { Hold, SharedHold } from '../../lib/index.ts';
import type { Transaction } from '../../lib/transaction/index.ts';
import type { Library } from '../mutation/load.ts';

type Item = { id: string } & Record<string, unknown>;

export interface Data {
  readonly items: Map<string, Item>;
  readonly owners: Map<string, string>;
  numbers: number;
  readonly versions: number[];
}

/** The data as a transaction sees it, and what its steps have asked for. */
export interface Draft extends Data {
  /** `expression` if only DynamoDB knows the item. */
  readonly written: Map<string, 'value' | 'expression'>;
  readonly released: Set<number>;
  /** Names whose last step was a claim by the owner who had them. */
  readonly reclaimed: Set<string>;
  hasFalseCondition: boolean;
}

export interface Resources {
  /** A lock, and two permits of one semaphore. */
  readonly holds: readonly SharedHold[];
  readonly numbers: ReturnType<Library['sequence']>;
  readonly users: ReturnType<Library['names']>;
  readonly limits: ReturnType<Library['config']>;
}

export interface Step {
  readonly text: string;
  readonly usesHolds?: true;
  /** Returns the step's result, or throws the code of its error. */
  expect(draft: Draft): unknown;
  run(tx: Transaction, resources: Resources): unknown;
}

function fail(code: string): never {
  throw Object.assign(new Error(code), { code });
}

function read(draft: Draft, id: string): Item | undefined {
  return draft.written.get(id) === 'expression' ? fail('invalid-argument') : draft.items.get(id);
}

function write(draft: Draft, id: string, item: Item | undefined): void {
  draft.written.set(id, 'value');
  if (item === undefined) draft.items.delete(id);
  else draft.items.set(id, item);
}

function requireStored(draft: Draft, id: string, { exists }: { exists: boolean }): void {
  if (draft.written.has(id)) fail('invalid-argument');
  if (draft.items.has(id) !== exists) draft.hasFalseCondition = true;
}

export const IDS = ['a', 'ü #:"'];
export const NAMES = ['zoe', 'max'];
const TableName = 'items';
const ExpressionAttributeNames = { '#0': 'id' };

const onItem = (id: string, n: number, note: unknown): Record<string, Omit<Step, 'text'>> => ({
  get: { expect: (draft) => read(draft, id), run: (tx) => tx.get('items', { id }) },
  put: {
    expect: (draft) => write(draft, id, { id, n, note }),
    run: (tx) => tx.put('items', { id, n, note }),
  },
  insert: {
    expect: (draft) => (read(draft, id) ? fail('check-failed') : write(draft, id, { id, n })),
    run: (tx) => tx.insert('items', { id, n }),
  },
  set: {
    expect: (draft) => write(draft, id, { ...read(draft, id), id, note }),
    run: (tx) => tx.update('items', { id }, { set: { note, n: undefined }, mustExist: false }),
  },
  remove: {
    expect: (draft) => {
      const { note: _, ...rest }: Item = read(draft, id) ?? { id };
      write(draft, id, rest);
    },
    run: (tx) => tx.update('items', { id }, { remove: ['note'], mustExist: false }),
  },
  count: {
    expect: (draft) => {
      const item = read(draft, id);
      write(draft, id, { ...item, id, n: Number(item?.n ?? 0) + n });
    },
    run: (tx) => tx.update('items', { id }, { add: { n }, mustExist: false }),
  },
  getCount: {
    // A function that returns the whole item would make the commit give it a version.
    expect: (draft) => read(draft, id)?.n,
    run: async (tx) => (await tx.get('items', { id }))?.n,
  },
  countExisting: {
    // The read comes first, so that the step's error doesn't depend on what the run has read.
    expect: (draft) => {
      const item = read(draft, id);
      if (item) write(draft, id, { ...item, n: Number(item.n ?? 0) + n });
    },
    run: async (tx) => {
      if (await tx.get('items', { id }))
        tx.update('items', { id }, { add: { n }, mustExist: true });
    },
  },
  unknownChange: {
    expect: () => fail('invalid-argument'),
    run: (tx) => tx.update('items', { id }, { set: { note }, increment: { n } } as never),
  },
  delete: {
    expect: (draft) => write(draft, id, undefined),
    run: (tx) => tx.delete('items', { id }),
  },
  check: {
    expect: (draft) => (read(draft, id) ? undefined : fail('check-failed')),
    run: (tx) => tx.check('items', { id }, (item) => item !== undefined),
  },
});

const onStatement = (id: string, n: number): Record<string, Omit<Step, 'text'>> => ({
  addPut: {
    expect: (draft) => write(draft, id, { id, n }),
    run: (tx) => tx.add({ Put: { TableName, Item: { id, n } } }),
  },
  addDelete: {
    expect: (draft) => write(draft, id, undefined),
    run: (tx) => tx.add({ Delete: { TableName, Key: { id } } }),
  },
  addPutIfNew: {
    expect: (draft) => {
      requireStored(draft, id, { exists: false });
      write(draft, id, { id, n });
    },
    run: (tx) => {
      const condition = {
        ConditionExpression: 'attribute_not_exists(#0)',
        ExpressionAttributeNames,
      };
      tx.add({ Put: { TableName, Item: { id, n }, ...condition } });
    },
  },
  addCheck: {
    expect: (draft) => requireStored(draft, id, { exists: true }),
    run: (tx) => {
      const condition = { ConditionExpression: 'attribute_exists(#0)', ExpressionAttributeNames };
      tx.add({ ConditionCheck: { TableName, Key: { id }, ...condition } });
    },
  },
  addUpdate: {
    expect: (draft) => {
      if (draft.written.has(id)) fail('invalid-argument');
      const item = draft.items.get(id);
      write(draft, id, { ...item, id, n: Number(item?.n ?? 0) + 1 });
      draft.written.set(id, 'expression');
    },
    run: (tx) => {
      const Update = {
        TableName,
        Key: { id },
        UpdateExpression: 'ADD #0 :0',
        ExpressionAttributeNames: { '#0': 'n' },
        ExpressionAttributeValues: { ':0': 1 },
      };
      tx.add({ Update });
    },
  },
});

const onOthers = (name: string, owner: string, n: number): Record<string, Omit<Step, 'text'>> => ({
  next: { expect: (draft) => ++draft.numbers, run: (tx, { numbers }) => tx.next(numbers) },
  claim: {
    expect: ({ owners, reclaimed }) => {
      if ((owners.get(name) ?? owner) !== owner) fail('name-taken');
      if (owners.has(name)) reclaimed.add(name);
      owners.set(name, owner);
      return owner;
    },
    run: async (tx, { users }) => (await tx.claim(users, name.toUpperCase(), { owner })).owner,
  },
  releaseName: {
    expect: ({ owners, reclaimed }) =>
      owners.get(name) === owner && (reclaimed.delete(name) || owners.delete(name)),
    run: (tx, { users }) => tx.releaseName(users, name, { owner }),
  },
  publish: {
    expect: ({ versions }) => versions.push(n),
    run: (tx, { limits }) => tx.publish(limits, n),
  },
  publishSecond: {
    expect: ({ versions }) => (versions.length === 1 ? versions.push(n) : fail('config-conflict')),
    run: (tx, { limits }) => tx.publish(limits, n, { expectedVersion: 1 }),
  },
});

const onHold = (index: number): Record<string, Omit<Step, 'text'>> => ({
  guard: { usesHolds: true, expect() {}, run: (tx, { holds }) => tx.guard(holds[index] as Hold) },
  release: {
    usesHolds: true,
    expect: ({ released }) => void released.add(index),
    run: (tx, { holds }) => tx.release(holds[index] as Hold),
  },
});

function stepsOf<Given extends unknown[]>(
  make: (...given: Given) => Record<string, Omit<Step, 'text'>>,
  given: fc.Arbitrary<Given>,
): fc.Arbitrary<Step> {
  return given.chain((values) =>
    fc.constantFrom(
      ...Object.entries(make(...values)).map(([kind, step]) => named(step, kind, values)),
    ),
  );
}

function named(step: Omit<Step, 'text'>, kind: string, values: readonly unknown[]): Step {
  const text = `${kind} ${JSON.stringify(values)}`;
  return Object.assign({ ...step, text }, { [fc.toStringMethod]: () => text });
}

const number = fc.constantFrom(0, -1, 2 ** 40);
const note = fc.constantFrom<unknown>('', null, false, [], { _v: [0] });
const itemStep = stepsOf(
  (id, n, note) => ({ ...onItem(id, n, note), ...onStatement(id, n) }),
  fc.tuple(fc.constantFrom(...IDS), number, note),
);
const otherStep = stepsOf(
  onOthers,
  fc.tuple(fc.constantFrom(...NAMES), fc.constantFrom('x', 'y'), number),
);
const holdStep = stepsOf(onHold, fc.tuple(fc.nat(2)));

/** Mostly steps of one family, because those meet on a row. */
export const steps: fc.Arbitrary<Step[]> = fc.oneof(
  ...[itemStep, itemStep, otherStep, fc.oneof(holdStep, holdStep, itemStep)]
    .concat(fc.oneof(itemStep, otherStep, holdStep))
    .map((step) => fc.array(step, { minLength: 1, maxLength: 6 })),
);

/** Steps for a comparison with a loop, which needs no prediction. Some require their item. */
export const groupSteps: fc.Arbitrary<Pick<Step, 'run'>[]> = fc
  .tuple(steps, fc.constantFrom(undefined, undefined, ...IDS), fc.nat(3))
  .map(([all, id, index]) => {
    const some: Pick<Step, 'text' | 'run'>[] = all.slice(0, 3);
    const run = (tx: Transaction) => tx.update('items', { id }, { add: { n: 1 } });
    return id === undefined ? some : some.toSpliced(index, 0, { text: `require ${id}`, run });
  });

/** A count, a look at its sum, and a write that may drop it, beside a rival that also counts. */
export function countsOf(id: string): fc.Arbitrary<{ steps: Step[]; rival: Step[] }> {
  const all = { ...onItem(id, 1, null), ...onStatement(id, 1) };
  const oneOf = (...kinds: string[]) =>
    fc.constantFrom(...kinds.map((kind) => named(all[kind] as Step, kind, [id])));
  const last = oneOf('delete', 'addDelete', 'put', 'addPut', 'set', 'count');
  return fc.record({
    steps: fc.tuple(oneOf('count'), oneOf('getCount'), last),
    rival: fc.tuple(oneOf('addUpdate', 'count')),
  });
}
