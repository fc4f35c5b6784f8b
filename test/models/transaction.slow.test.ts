import { AsyncLocalStorage } from 'node:async_hooks';
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeItem } from '../../lib/core/table/codec.ts';
import type { Transaction } from '../../lib/transaction/index.ts';
/** Generated transactions on a healthy table must do what their steps do to a plain model. */
import { expectFound } from '../mutation/control.ts';
import { type Library, loadLibrary } from '../mutation/load.ts';
import { endingOf } from '../support/features/transactions.ts';
import { checkProperty } from '../support/runner/check-property.ts';
import { propertySeed } from '../support/runner/seed.ts';
import { Stage } from '../support/stage/stage.ts';
import {
  countsOf,
  type Data,
  type Draft,
  groupSteps,
  IDS,
  NAMES,
  type Step,
  steps,
} from './transaction-steps.ts';

const tables = { items: ['id'] };

interface Model {
  data: Data;
  /** Results by idempotency key. */
  readonly results: Map<string, unknown>;
}

interface Call {
  readonly process: number;
  readonly steps: readonly Step[];
  readonly key: string | undefined;
  /** What happens after the steps. The process that dies is restarted. */
  readonly end: 'returns' | 'throws' | 'dies';
  /** Steps that the other process commits before the first attempt does. */
  readonly rival: readonly Step[] | undefined;
}

/** An input of a group commit. */
interface Input {
  readonly steps: readonly Pick<Step, 'run'>[];
  readonly key: number;
  readonly fingerprint: number;
  readonly throws: boolean;
}

/** The function catches the error of each step, so that the next one follows it anyway. */
async function outcomesOf<Each>(all: readonly Each[], take: (step: Each) => unknown) {
  const outcomes: unknown[] = [];
  for (const step of all) outcomes.push(await endingOf((async () => take(step))()));
  return outcomes;
}

async function predict(model: Model, call: Call): Promise<{ ending: unknown; released: number[] }> {
  const { key, end, rival } = call;
  if (key !== undefined && model.results.has(key)) {
    return { ending: model.results.get(key), released: [] };
  }
  if (rival) await predict(model, rivalOf(call));
  const draft: Draft = {
    ...structuredClone(model.data),
    written: new Map(),
    released: new Set(),
    reclaimed: new Set(),
    hasFalseCondition: false,
  };
  const outcomes = await outcomesOf(call.steps, (step) => step.expect(draft));
  const { written: _, reclaimed: __, released, hasFalseCondition, ...data } = draft;
  if (end === 'dies') return { ending: end, released: [] };
  if (end === 'throws') return { ending: end, released: [...released] };
  if (hasFalseCondition) return { ending: 'check-failed', released: [...released] };
  model.data = data;
  if (key !== undefined) model.results.set(key, outcomes);
  return { ending: outcomes, released: [...released] };
}

function rivalOf({ process, rival = [] }: Call): Call {
  return { process: 1 - process, steps: rival, key: undefined, end: 'returns', rival: undefined };
}

class Fleet {
  readonly stage: Stage;
  readonly #library: Library;
  readonly #processes: ReturnType<Stage['process']>[] = [];
  #count = 0;

  constructor(library: Library) {
    this.#library = library;
    this.stage = new Stage(library, tables);
  }

  #open(index: number) {
    this.#processes[index] ??= this.stage.process(`p${this.#count++}`, { latency: 'none' });
    const { holdfast } = this.#processes[index];
    return {
      holdfast,
      shop: this.#library.transactions(holdfast, { tables }),
      numbers: this.#library.sequence(holdfast, 'numbers'),
      users: this.#library.names(holdfast, 'users'),
      limits: this.#library.config(holdfast, 'limits'),
    };
  }

  restart(index: number): void {
    this.#processes[index]?.die();
    delete this.#processes[index];
  }

  async transact(call: Call): Promise<{ ending: unknown; released: number[] }> {
    const { holdfast, shop, ...resources } = this.#open(call.process);
    const name = `r${this.#count++}`;
    const permits = this.#library.semaphore(holdfast, name, { permits: 2 });
    const usesHolds = call.steps.some((step) => step.usesHolds);
    const holdables = usesHolds ? [holdfast.lock(name), permits, permits] : [];
    const holds = await Promise.all(holdables.map((each) => each.acquire()));
    let attempts = 0;
    // The rival stands for another process, so its call is not nested in this one.
    const outside = AsyncLocalStorage.snapshot();
    const ending = await new Promise((resolve) => {
      const body = async (tx: Transaction) => {
        const outcomes = await outcomesOf(call.steps, (step) =>
          step.run(tx, { ...resources, holds }),
        );
        if (call.rival && attempts++ === 0) await outside(() => this.transact(rivalOf(call)));
        if (call.end === 'throws') throw new Error('throws');
        if (call.end === 'returns') return outcomes;
        this.restart(call.process);
        return new Promise(() => resolve('dies'));
      };
      const { key } = call;
      void endingOf(
        shop.transact(body, key === undefined ? {} : { key }).then(({ value }) => value),
      ).then(resolve);
    });
    const observer = this.#open(2).holdfast;
    const rows = [observer.lock(name), this.#library.semaphore(observer, name, { permits: 2 })];
    const held = usesHolds ? await Promise.all(rows.map((row) => row.explain())) : [];
    const isHeld = (index: number, token: number) =>
      held[Math.min(index, 1)]?.holders.some((holder) => holder.token === token);
    const released = holds.flatMap(({ token }, index) => (isHeld(index, token) ? [] : [index]));
    if (ending !== 'dies') await Promise.all(holds.map((hold) => hold.release()));
    return { ending, released };
  }

  /** Returns how each input has ended, and the inputs whose `onCommit` ran. */
  async transactAll(inputs: readonly Input[], way: 'group' | 'loop') {
    const { holdfast, shop, ...resources } = this.#open(0);
    const name = `r${this.#count++}`;
    const permits = this.#library.semaphore(holdfast, name, { permits: 2 });
    const holds = await Promise.all(
      [holdfast.lock(name), permits, permits].map((each) => each.acquire()),
    );
    const announced: number[] = [];
    const body = async (tx: Transaction, input: Input) => {
      tx.onCommit(() => announced.push(inputs.indexOf(input)));
      const outcomes = await outcomesOf(input.steps, (step) =>
        step.run(tx, { ...resources, holds }),
      );
      if (input.throws) throw new Error(JSON.stringify(outcomes, ['id', 'n', 'note']));
      return outcomes;
    };
    const key = (input: Input) => `key-${input.key}`;
    const fingerprint = (input: Input) => input.fingerprint;
    const results =
      way === 'group' ? await shop.transactAllSettled(inputs, body, { key, fingerprint }) : [];
    for (const input of way === 'loop' ? inputs : []) {
      const payload = fingerprint(input);
      const options = { key: key(input), ...(payload !== undefined && { fingerprint: payload }) };
      results.push(
        ...(await Promise.allSettled([shop.transact((tx) => body(tx, input), options)])),
      );
    }
    const endings = results.map((each) =>
      each.status === 'fulfilled'
        ? [each.value.value, each.value.isReplay]
        : (each.reason.code ?? each.reason.message),
    );
    const released = holds.map(({ signal }) => signal.aborted);
    return { endings, announced, released, data: await this.read() };
  }

  /** Reads everything in a process that has written nothing. */
  async read(): Promise<Data> {
    const { shop, numbers, users, limits } = this.#open(2);
    const items = await shop.read<{ id: string }>(IDS.map((id) => ['items', { id }]));
    const entries = await Promise.all(NAMES.map((name) => users.resolve(name)));
    const peek = async (tx: Transaction) => Promise.reject({ code: await tx.next(numbers) });
    return {
      items: new Map(items.flatMap((item) => (item ? [[item.id, item]] : []))),
      owners: new Map(entries.flatMap((entry) => (entry ? [[entry.form, entry.owner]] : []))),
      numbers: Number(await endingOf(shop.transact(peek))) - 1,
      versions: (await limits.history({ limit: 100 })).map(({ value }) => Number(value)).reverse(),
    };
  }
}

type Command = fc.AsyncCommand<Model, Fleet>;

function transactCommand(call: Call): Command {
  return {
    check: () => true,
    async run(model, fleet) {
      const { ending, released } = await predict(model, call);
      const real = await fleet.stage.run(fleet.transact(call));
      expect(real).toEqual({ ending, released: released.sort() });
      expect(await fleet.stage.run(fleet.read())).toEqual(model.data);
    },
    toString: () => fc.stringify({ ...call, key: call.key?.length }),
  };
}

const transact = fc
  .record<Call>({
    process: fc.nat(1),
    steps,
    key: fc.constantFrom(undefined, undefined, 'k', 'k'.repeat(1_024)),
    end: fc.constantFrom('returns', 'returns', 'returns', 'returns', 'throws', 'dies'),
    rival: fc.option(steps, { nil: undefined, freq: 2 }),
  })
  .map(transactCommand);

const restart = fc.nat(1).map(
  (process): Command => ({
    check: () => true,
    run: async (_, fleet) => fleet.restart(process),
    toString: () => `restart ${process}`,
  }),
);

/** Other code puts an item, which then has no version. */
function putCommand(item: { id: string; n?: number }): Command {
  return {
    check: () => true,
    async run(model, fleet) {
      model.data.items.set(item.id, item);
      fleet.stage.tables.write({ kind: 'put', table: 'items', item: encodeItem(item) });
    },
    toString: () => `put ${JSON.stringify(item)} outside`,
  };
}

const putOutside = fc.constantFrom(...IDS).map((id) => putCommand({ id, n: 7 }));

/** Two processes count in an item that has neither a version nor the attribute. */
const countInNewItem = fc.constantFrom(...IDS).chain((id) =>
  countsOf(id).map((counts): Command => {
    const put = putCommand({ id });
    const count = transactCommand({ process: 0, key: undefined, end: 'returns', ...counts });
    return {
      check: () => true,
      async run(model, fleet) {
        for (const each of [put, count]) await each.run(model, fleet);
      },
      toString: () => `${put}, ${count}`,
    };
  }),
);

function property(library: Library) {
  const commands = fc.commands(
    [transact, transact, transact, restart, putOutside, countInNewItem],
    {
      maxCommands: 8,
      size: 'max',
    },
  );
  return fc.property(commands, (all) => {
    const data = { items: new Map(), owners: new Map(), numbers: 0, versions: [] };
    const model: Model = { data, results: new Map() };
    return fc.asyncModelRun(() => ({ model, real: new Fleet(library) }), all);
  });
}

const RUNS = { seed: 1, numRuns: 60 };

test('every step of a transaction sees the effect of the earlier ones', async () => {
  await fc.assert(property(await loadLibrary()), { ...RUNS, seed: propertySeed() });
});

/** Names the members in which the two sides of a failed comparison differ. */
function findDifference(error: unknown): string {
  const { actual = {}, expected = {} } = Object(error);
  const names = Object.keys(expected).filter(
    (key) => !isDeepStrictEqual(actual[key], expected[key]),
  );
  return names.length > 0 ? `differs in ${names.join(', ')}` : String(error);
}

test.each([
  ['transaction-drops-a-condition', 'differs in items'],
  ['sum-hides-absent-attribute', 'differs in ending'],
  ['transaction-releases-one-permit', 'differs in released'],
] as const)('the model of transactions finds the bug %s', async (mutant, violation) => {
  const options = { ...RUNS, endOnFailure: true };
  const { errorInstance } = await checkProperty(property(await loadLibrary(mutant)), options);
  expectFound(mutant, findDifference(errorInstance), violation);
});

function groupProperty(library: Library) {
  const input = fc.record<Input>({
    steps: groupSteps,
    key: fc.nat(30),
    fingerprint: fc.constantFrom(1, 1, 2),
    throws: fc.constantFrom(false, false, false, true),
  });
  const inputs = fc.array(input, { maxLength: 10, size: 'max' });
  return fc.property(inputs, inputs, async (first, second) => {
    const [grouped, looped] = [new Fleet(library), new Fleet(library)];
    for (const all of [first, second]) {
      const expected = await looped.stage.run(looped.transactAll(all, 'loop'));
      expect(await grouped.stage.run(grouped.transactAll(all, 'group'))).toEqual(expected);
    }
  });
}

test('a group commit does what a loop of transactions does', async () => {
  await fc.assert(groupProperty(await loadLibrary()), { seed: propertySeed(), numRuns: 30 });
});

test.each([
  ['batch-keeps-writes-of-an-error', 'differs in data'],
  ['batch-shares-rows', 'differs in data'],
  ['batch-reports-a-clash', 'differs in endings'],
] as const)('the loop of transactions finds the bug %s', async (mutant, violation) => {
  const options = { ...RUNS, endOnFailure: true };
  const { errorInstance } = await checkProperty(groupProperty(await loadLibrary(mutant)), options);
  expectFound(mutant, findDifference(errorInstance), violation);
});
