import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { expectFound } from '../mutation/control.ts';
import { type Library, loadLibrary } from '../mutation/load.ts';
import { checkProperty } from '../support/runner/check-property.ts';
import { propertySeed } from '../support/runner/seed.ts';
import { ConfigFleet, FALLBACK, type Member, POLL_MS } from './config-fleet.ts';
import { BAD, type Change, ConfigModel } from './config-model.ts';

type Step<Input> = (
  input: Input,
  model: ConfigModel,
  fleet: ConfigFleet,
  member: Member,
) => unknown;

const STAGED = { steps: [{ percent: 0, forMs: 86_400_000 }] };
/** Time for the removal of old versions, which runs in the background. */
const SETTLE_MS = 60;

const places = fc.constantFrom(0, 1);
const rarely = fc.constantFrom(false, false, false, true);
const settings = fc.record({
  isStrict: fc.boolean(),
  mode: fc.constantFrom('service', 'lambda'),
  versions: fc.constantFrom(undefined, undefined, 10, 13, 100_000),
});
const values = fc.oneof(
  fc.nat(99),
  fc.constant(BAD),
  fc.constantFrom<unknown>(null, false, '', ' 😀\u0000', [], JSON.parse('{"__proto__":{"a":1}}')),
);
const changes = fc.record({
  value: values,
  expectedVersion: fc.constantFrom(undefined, undefined, undefined, undefined, 0, 1, 2),
  isStaged: rarely,
  supersede: fc.boolean(),
});

function optionsOf({ expectedVersion, supersede, isStaged }: Change) {
  const expected = expectedVersion === undefined ? {} : { expectedVersion };
  return { ...expected, supersede, rollout: isStaged ? STAGED : undefined };
}

/**
 * A known limit: a process first tries to publish the version after the one that it has cached. If
 * that version is already removed from the history, the call ends with `outcome-unknown`, even on a
 * healthy table. The model has no caches, so a process that far behind reads first.
 */
async function catchUp(model: ConfigModel, fleet: ConfigFleet, { document }: Member) {
  if (document.version + 1 < model.oldest) await fleet.stage.run(document.get({ maxAgeMs: 0 }));
}

/** Makes a command that one of the two processes runs. */
function command<Input>(name: string, inputs: fc.Arbitrary<Input>, step: Step<Input>) {
  return fc.tuple(places, inputs).map(
    ([place, input]): fc.AsyncCommand<ConfigModel, ConfigFleet> => ({
      check: () => true,
      toString: () => `${place}: ${name} ${fc.stringify(input)}`,
      async run(model, fleet) {
        const member = fleet.members[place] as Member;
        await catchUp(model, fleet, member);
        await step(input, model, fleet, member);
        await fleet.stage.advance(SETTLE_MS);
      },
    }),
  );
}

function expectCurrent(model: ConfigModel, { document, settings }: Member): void {
  const version = model.accepted(settings);
  // If the history has no version left that the schema accepts, it depends on the process's age.
  if (version === undefined) return;
  const { value = FALLBACK } = model.at(version);
  expect([document.version, document.current]).toEqual([version, value]);
}

async function expectRead(model: ConfigModel, fleet: ConfigFleet, member: Member): Promise<void> {
  const { newestVersion } = await fleet.stage.run(member.document.get());
  expect(newestVersion, 'the newest version').toBe(model.newest);
  expectCurrent(model, member);
}

/** Compares a publication with the model's, and looks at `current` as soon as the call returns. */
async function expectPublished(
  [model, fleet, member]: readonly [ConfigModel, ConfigFleet, Member],
  expected: number | string,
  call: Promise<{ readonly version: number }>,
): Promise<void> {
  const checked = call.then(({ version }) => {
    expectCurrent(model, member);
    return version;
  });
  expect(await fleet.outcome(checked), 'the outcome of a write').toBe(expected);
}

const publish = command('publish', changes, (change, ...world) => {
  const [model, , { document, settings }] = world;
  const expected = model.publish(settings, change);
  return expectPublished(world, expected, document.publish(change.value, optionsOf(change)));
});

const publishMany = command('publish many', fc.constantFrom(8, 10), async (count, ...world) => {
  const [model, , { document, settings }] = world;
  for (let value = 0; value < count; value += 1) {
    const expected = model.publish(settings, { value, supersede: true });
    await expectPublished(world, expected, document.publish(value, { supersede: true }));
  }
});

const repair = command('get and publish', fc.nat(99), async (value, ...world) => {
  const [model, { stage }, member] = world;
  const { document, settings } = member;
  const { newestVersion } = await stage.run(document.get({ maxAgeMs: 0 }));
  expectCurrent(model, member);
  const call = document.publish(value, { expectedVersion: newestVersion, supersede: true });
  await expectPublished(world, model.publish(settings, { value, supersede: true }), call);
});

const update = command('update', fc.boolean(), (supersede, ...world) => {
  const [model, , { document, settings }] = world;
  const wrap = (value: unknown) => (value === undefined ? 'first' : [value]);
  const value = wrap(model.at(model.due).value);
  const expected = model.publish(settings, { value, supersede });
  return expectPublished(world, expected, document.update(wrap, { supersede }));
});

const remove = command('delete', fc.boolean(), (supersede, ...world) => {
  const [model, , { document, settings }] = world;
  const expected = model.publish(settings, { value: undefined, supersede });
  return expectPublished(world, expected, document.delete({ supersede }));
});

const rollback = command('roll back by', fc.constantFrom(-1, 0, 1, 2, 12), (back, ...world) => {
  const [model, , { document, settings }] = world;
  const to = model.last - back;
  return expectPublished(world, model.rollback(settings, to), document.rollback({ to }));
});

const transact = command('transact', fc.tuple(changes, fc.nat(9)), ([change, value], ...world) => {
  const [model, { library }, { process, document, settings }] = world;
  const first = model.publish(settings, change);
  const second = { value, expectedVersion: Number(first), supersede: true };
  const expected = typeof first === 'string' ? first : model.publish(settings, second);
  const call = library.transactions(process.holdfast, { tables: {} }).transact(async (tx) => {
    const expectedVersion = await tx.publish(document, change.value, optionsOf(change));
    return tx.publish(document, value, { expectedVersion, supersede: true });
  });
  return expectPublished(
    world,
    expected,
    call.then((committed) => ({ version: committed.value })),
  );
});

const steer = command('steer', fc.constantFrom('abort', 'finish'), async (order, ...world) => {
  const [model, fleet, member] = world;
  const expected = model.steer(order);
  const call = member.document.rollout[order]().then(({ state }) => {
    expectCurrent(model, member);
    return state;
  });
  expect(await fleet.outcome(call)).toBe(expected);
});

const converge = command('converged, back by', fc.nat(3), async (back, model, fleet, member) => {
  await fleet.stage.advance(POLL_MS + SETTLE_MS);
  for (const each of fleet.members) {
    if (each.settings.mode === 'service') expectCurrent(model, each);
    await expectRead(model, fleet, each);
  }
  await fleet.stage.advance(SETTLE_MS);
  const version = model.last - back;
  if (version < model.oldest) return;
  const { value, repeats } = model.at(version);
  if (value === undefined || value === BAD || repeats !== undefined) return;
  const running = fleet.members.map(({ document }) => document.version);
  const options = { version, silentAfterMs: 1, timeoutMs: 700 };
  const { outcome } = await fleet.stage.run(member.document.converged(options));
  expect(outcome, 'the convergence').toBe(model.convergence(version, running));
});

const restart = command(
  'restart',
  fc.record({ isKilled: fc.boolean(), settings }),
  async ({ isKilled, settings }, model, fleet, member) => {
    const place = fleet.members.indexOf(member);
    if (isKilled) member.process.die();
    else await fleet.stage.run(member.process.holdfast.close());
    await fleet.start(place, settings);
    await expectRead(model, fleet, fleet.members[place] as Member);
  },
);

async function expectHistory(model: ConfigModel, { stage, members }: ConfigFleet): Promise<void> {
  const history = await stage.run((members[0] as Member).document.history({ limit: 1_000 }));
  const found = history.map(({ version, value, repeats, rollout }) => [
    version,
    value,
    repeats,
    rollout?.state,
  ]);
  const all = model.entries.map(({ value, repeats, rollout }, at) => [at, value, repeats, rollout]);
  expect(found.reverse(), 'the history').toEqual(all.slice(model.oldest));
}

function agreesWithModel(library: Library) {
  const writes = [publish, publish, publishMany, repair, update, remove, rollback, transact];
  const commands = fc.commands([...writes, steer, converge, converge, restart], {
    maxCommands: 20,
    size: 'max',
  });
  return fc.property(settings, settings, commands, async (first, second, steps) => {
    const [model, fleet] = [new ConfigModel(), new ConfigFleet(library)];
    await fleet.start(0, first);
    await fleet.start(1, second);
    await fc.asyncModelRun(() => ({ model, real: fleet }), steps);
    await expectHistory(model, fleet);
  });
}

const RUNS = { seed: 1, numRuns: 25 };

test('a document behaves as its model, across two processes, restarts and deaths', async () => {
  await fc.assert(agreesWithModel(await loadLibrary()), { ...RUNS, seed: propertySeed() });
});

test.each([
  ['config-own-write-unseen', 'the outcome of a write'],
  ['retention-ignored', 'the history'],
  ['newest-version-is-the-running-one', 'the newest version'],
  ['convergence-outlives-a-rollback', 'the convergence'],
] as const)('the model of a document finds the bug %s', async (bug, violation) => {
  const property = agreesWithModel(await loadLibrary(bug));
  const { errorInstance } = await checkProperty(property, { ...RUNS, endOnFailure: true });
  expectFound(bug, errorInstance, violation);
});
