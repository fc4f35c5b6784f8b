import { describe, expect, test } from 'vitest';
import { foundBugs } from './coverage.ts';
import { crashes, noteIfCrash } from './crashes.ts';
import { type Library, loadLibrary } from './load.ts';
import type { MutantName } from './mutants.ts';

/** The parts of a guarantee, by name. Each is true if it was kept. */
export type Conditions<Name extends string = string> = Readonly<Record<Name, boolean>>;

/** Whether a guarantee was kept: as a whole, or part by part. */
type Outcome = boolean | Conditions;

/**
 * Plays the schedule in which a guarantee could break. Returns whether it was kept, and throws if
 * the schedule did not happen as planned. Must take every class from `library`.
 */
export type Scenario<Kept extends Outcome = boolean> = (library: Library) => Promise<Kept> | Kept;

export interface Control {
  /** Planted bugs that remove the protection. Each must break the guarantee. */
  readonly without: MutantName | readonly MutantName[];
}

export interface NamedControl<Name extends string = string> {
  /** Planted bugs that remove a protection, each with the condition that it must break. */
  readonly without: { readonly [Bug in MutantName]?: Name };
}

/**
 * Tests a guarantee, and that the test can fail: the scenario must keep the guarantee with the real
 * library, and break it with each planted bug.
 */
export function guarantee(title: string, control: Control, scenario: Scenario): void;
export function guarantee<Name extends string>(
  title: string,
  control: NamedControl<NoInfer<Name>>,
  scenario: Scenario<Conditions<Name>>,
): void;
export function guarantee(
  title: string,
  control: Control | NamedControl,
  scenario: Scenario<Outcome>,
): void {
  const bugs = bugsOf(control);
  describe(title, () => {
    test('holds', async () => {
      await expectKept(scenario(await loadLibrary()));
    });

    test.each(bugs)('breaks with the bug %s', async (bug, condition) => {
      await expectBroken(bug, scenario(await loadLibrary(bug)), condition);
    });
  });
}

type Target = [bug: MutantName, condition: string | undefined];

function bugsOf({ without }: Control | NamedControl): Target[] {
  const bugs =
    typeof without === 'string' || Array.isArray(without)
      ? [without].flat().map((bug: MutantName): Target => [bug, undefined])
      : (Object.entries(without) as Target[]);
  if (bugs.length === 0) throw new Error('A guarantee needs a planted bug in `without`.');
  return bugs;
}

/** Asserts that a scenario has kept its guarantee, in every condition. */
export async function expectKept(playing: Promise<Outcome> | Outcome): Promise<void> {
  const outcome = await playing;
  if (outcome === true) return;
  const failure = 'The guarantee is broken without a planted bug';
  if (outcome === false) expect.fail(`${failure}: the scenario has returned false.`);
  const broken = brokenConditionsOf(outcome);
  if (broken.length > 0) expect.fail(`${failure}. Broken conditions: ${broken.join(', ')}.`);
}

/**
 * Asserts that a planted bug has broken the guarantee of a scenario.
 *
 * @param condition the one that must be broken, if the scenario returns conditions. Others may be too
 */
export async function expectBroken(
  bug: MutantName,
  playing: Promise<Outcome> | Outcome,
  condition?: string,
): Promise<void> {
  const outcome = await playing;
  if (typeof outcome !== 'boolean') expectConditionBroken(bug, outcome, condition);
  else if (condition !== undefined) {
    expect.fail(`The bug ${bug} must break ${condition}, but the scenario returns no conditions.`);
  } else if (outcome) {
    expect.fail(`The guarantee is kept with the bug ${bug}, so the scenario doesn't notice it.`);
  }
  countAsFound(bug);
}

function expectConditionBroken(bug: MutantName, outcome: Conditions, condition?: string): void {
  const broken = brokenConditionsOf(outcome);
  const names = Object.keys(outcome);
  if (condition === undefined || !names.includes(condition)) {
    const given = condition === undefined ? 'no condition' : `the unknown condition ${condition}`;
    expect.fail(
      `The control with the bug ${bug} names ${given}. Name one of: ${names.join(', ')}.`,
    );
  }
  if (!broken.includes(condition)) {
    const others = `Broken conditions: ${broken.join(', ') || 'none'}`;
    expect.fail(`The bug ${bug} must break ${condition}, which is kept. ${others}.`);
  }
}

function brokenConditionsOf(outcome: Conditions): string[] {
  const entries = typeof outcome === 'object' ? Object.entries(outcome ?? {}) : [];
  if (entries.length === 0) {
    expect.fail('A scenario must return a boolean, or at least one named condition.');
  }
  for (const [name, isUpheld] of entries) {
    // A promise that nobody has awaited would count as kept, and a missing value as broken.
    if (typeof isUpheld !== 'boolean')
      expect.fail(`The condition ${name} is no boolean: ${isUpheld}.`);
  }
  return entries.filter(([, isUpheld]) => !isUpheld).map(([name]) => name);
}

/**
 * Asserts which violation a check has found with a planted bug, for controls that don't fit
 * `guarantee`. Loading a bug does not make it count as found.
 *
 * @param violation what the check has reported, as a text or an error
 */
export function expectFound(bug: MutantName, violation: unknown, expected: string | RegExp): void {
  expect(violation, `nothing was found with the bug ${bug}`).toBeDefined();
  expect(String(violation), `found with the bug ${bug}`).toMatch(expected);
  noteIfCrash(violation);
  countAsFound(bug);
}

/** Like {@link expectFound}, for a check that rejects with its violation. */
export async function expectRejection(
  bug: MutantName,
  check: Promise<unknown>,
  expected: string | RegExp,
): Promise<void> {
  await expect(check).rejects.toThrow(expected);
  await check.catch(noteIfCrash);
  countAsFound(bug);
}

/** A crash breaks almost any guarantee, so it doesn't show that a test would notice the real bug. */
function countAsFound(bug: MutantName): void {
  const [cause] = crashes;
  if (cause !== undefined) {
    const remedy = 'That is no finding: repair its `replace`.';
    throw new Error(`The code with the bug ${bug} has crashed. ${remedy}\n${cause}`, { cause });
  }
  foundBugs.add(bug);
}
