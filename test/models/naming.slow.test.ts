import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { NamedEntry, Slot } from '../../lib/naming/index.ts';
import { expectFound } from '../mutation/control.ts';
import { type Library, loadLibrary } from '../mutation/load.ts';
import { checkProperty } from '../support/runner/check-property.ts';
import { propertySeed } from '../support/runner/seed.ts';
import type { Process } from '../support/stage/simulated-process.ts';
import { Stage } from '../support/stage/stage.ts';
import { captureWarnings } from '../support/stage/warnings.ts';
import { FORMS, NamingModel, PREFIXES, SLOTS } from './naming-model.ts';

/** Longer than all calls of a run together, and than the lease of a slot. */
const LEASE_MS = 20_000;

/** Two places, each with a process that may be replaced. */
class Fleet {
  readonly stage: Stage;
  readonly held = new Map<number, Slot>();
  readonly #library: Library;
  readonly #processes: Process[] = [];
  #starts = 0;

  constructor(library: Library) {
    this.#library = library;
    this.stage = new Stage(library);
    for (const place of [0, 1]) this.start(place);
  }

  start(place: number): void {
    this.#processes[place] = this.stage.process(`p${this.#starts++}`);
  }

  at(place: number) {
    const process = this.#processes[place] as Process;
    const { holdfast } = process;
    return {
      process,
      names: this.#library.names(holdfast, 'it'),
      sequence: this.#library.sequence(holdfast, 'it'),
      slots: this.#library.slots(holdfast, 'it', { size: SLOTS }),
      transactions: this.#library.transactions(holdfast, { tables: {} }),
    };
  }

  /** Returns the result of a call, or the code of its error. */
  outcomeOf(call: Promise<unknown>): Promise<unknown> {
    return this.stage.run(call.catch((error) => error.code ?? error));
  }

  async passLeases(model: NamingModel): Promise<void> {
    await this.stage.advance(LEASE_MS + 5_000);
    model.passLeases();
  }
}

/** Generates calls with these arguments, by the process at one of the places. */
function command<Given extends object>(
  name: string,
  given: { [Key in keyof Given]: fc.Arbitrary<Given[Key]> },
  run: (model: NamingModel, fleet: Fleet, given: Given & { place: number }) => Promise<void>,
): fc.Arbitrary<fc.AsyncCommand<NamingModel, Fleet>> {
  return fc.tuple(fc.record<Given>(given), fc.nat(1)).map(([values, place]) => ({
    check: () => true,
    run: (model, fleet) => run(model, fleet, { ...values, place }),
    toString: () => `${name}(${JSON.stringify(values)}) at ${place}`,
  }));
}

const describeEntry = (entry?: NamedEntry) => entry && `${entry.name} of ${entry.owner}`;
const spelling = fc.constantFrom(...Object.keys(FORMS));
const owner = fc.constantFrom('ann', 'b'.repeat(256));
const shorten = fc.constantFrom(undefined, undefined, true, false);
const slotNumber = fc.nat(SLOTS - 1);

const claim = command(
  'claim',
  { spelling, owner, isLeased: fc.boolean(), slot: slotNumber, shorten, isStep: fc.boolean() },
  async (model, fleet, { place, spelling, owner, isLeased, slot, shorten, isStep }) => {
    const under = model.slots[slot]?.process === place ? model.slots[slot] : undefined;
    const held = under && fleet.held.get(slot);
    const terms = {
      owner,
      shorten,
      leaseMs: isLeased ? LEASE_MS : undefined,
      ...(held && { under: held }),
    };
    const { names, transactions } = fleet.at(place);
    const claiming = isStep
      ? transactions.transact((tx) => tx.claim(names, spelling, terms)).then(({ value }) => value)
      : names.claim(spelling, terms);
    const outcome = await fleet.outcomeOf(claiming.then(({ name }) => name));
    expect(outcome).toBe(model.claim(spelling, { owner, isLeased, under }, { shorten }));
    if (outcome === 'name-taken') return;
    const { expiresAt, hold } = await claiming;
    const ends = { lease: expiresAt !== undefined, hold: hold !== undefined };
    expect(ends).toEqual(model.endsOf(spelling));
  },
);

const acquire = command('acquire', {}, async (model, fleet, { place }) => {
  const acquiring = fleet.at(place).slots.acquire();
  const keep = (slot: Slot) => fleet.held.set(slot.number, slot) && slot.number;
  expect(await fleet.outcomeOf(acquiring.then(keep))).toBe(model.acquire(place));
});

const COMMANDS = [
  ...[claim, claim, claim, acquire, acquire],
  command('release', { spelling, owner, isReserved: fc.boolean() }, async (model, fleet, given) => {
    const { place, spelling, owner, isReserved } = given;
    const options = { owner, holdMs: isReserved ? LEASE_MS : 0 };
    const outcome = await fleet.outcomeOf(fleet.at(place).names.release(spelling, options));
    expect(outcome).toBe(model.release(spelling, owner, { isReserved }));
  }),
  command('resolve', { spelling }, async (model, fleet, { place, spelling }) => {
    const resolving = fleet.at(place).names.resolve(spelling).then(describeEntry);
    expect(await fleet.outcomeOf(resolving)).toBe(model.resolve(spelling));
  }),
  command(
    'list',
    { prefix: fc.constantFrom(...Object.keys(PREFIXES)) },
    async (model, fleet, { place, prefix }) => {
      const listing = fleet.at(place).names.list({ prefix });
      const outcome = await fleet.outcomeOf(listing.then((all) => all.map(describeEntry)));
      expect(outcome).toEqual(model.list(prefix));
    },
  ),
  command('take', { count: fc.constantFrom(1, 9, 10, 11, 300) }, async (model, fleet, given) => {
    const numbers = await fleet.stage.run(fleet.at(given.place).sequence.take(given.count));
    expect([numbers.length, model.take(given.place, numbers)]).toEqual([given.count, true]);
  }),
  command('tx.next', { count: fc.constantFrom(1, 3) }, async (model, fleet, { place, count }) => {
    const { sequence, transactions } = fleet.at(place);
    const taking = transactions.transact((tx) =>
      Promise.all(Array.from({ length: count }, () => tx.next(sequence))),
    );
    expect(model.takeGapless((await fleet.stage.run(taking)).value)).toBe(true);
  }),
  command('advanceTo', { to: fc.constantFrom(1, 7, 11, 2 ** 52) }, async (model, fleet, given) => {
    const next = await fleet.stage.run(fleet.at(given.place).sequence.advanceTo(given.to));
    expect(next).toBeGreaterThanOrEqual(given.to);
    model.advanceTo(given.place, given.to);
  }),
  command('release slot', { slot: slotNumber }, async (model, fleet, { slot }) => {
    if (model.slots[slot] === undefined) return;
    const released = await fleet.outcomeOf((fleet.held.get(slot) as Slot).release());
    expect(released).toEqual({ outcome: 'released' });
    model.slots[slot] = undefined;
  }),
  command('wait', {}, (model, fleet) => fleet.passLeases(model)),
  command('replace', { dies: fc.boolean() }, async (model, fleet, { place, dies }) => {
    const { process } = fleet.at(place);
    if (dies) {
      process.die();
      await fleet.passLeases(model);
    } else {
      const own = [...fleet.held].filter(([number]) => model.slots[number]?.process === place);
      await fleet.stage.run(Promise.all(own.map(([, slot]) => slot.release())));
      await fleet.stage.run(process.holdfast.close());
    }
    model.end(place);
    fleet.start(place);
  }),
];

/** @returns the error of the first run that differs from the model, if there is one */
async function findDifference(library: Library, options: fc.Parameters<unknown> = {}) {
  captureWarnings();
  const programs = fc.commands(COMMANDS, { maxCommands: 40, size: 'max' });
  const property = fc.property(programs, (commands) =>
    fc.asyncModelRun(() => ({ model: new NamingModel(), real: new Fleet(library) }), commands),
  );
  const result = await checkProperty(property, { seed: 1, numRuns: 60, ...options } as never);
  return result.failed ? `${result.counterexample}\n${result.errorInstance}` : undefined;
}

test('names, a sequence and slots do what their model does', async () => {
  expect(await findDifference(await loadLibrary(), { seed: propertySeed() })).toBeUndefined();
});

test.each([
  ['slot-of-the-dead-skipped', /acquire\(\{\}\) at \d\n/],
  ['name-shortened-anyway', /claim\([^)]*\) at \d\n/],
  ['prefix-trimmed', /list\([^)]*\) at \d\n/],
  ['sequence-blocks-in-a-row', /take\([^)]*\) at \d\n/],
] as const)('the model of names notices the bug %s', async (mutant, lastCall) => {
  const difference = await findDifference(await loadLibrary(mutant), { endOnFailure: true });
  expectFound(mutant, difference?.replace(/ \/\*.*\*\//, ''), lastCall);
});
