import { expect } from 'vitest';
import { captureWarnings } from '../../support/stage/warnings.ts';
import type { Edit } from '../load.ts';
import { CONTROL_SEEDS_MAX, FIRST_SEED, playOut, SEEDS } from '../promise.ts';
import { World, type WorldOptions } from '../world.ts';
import { Person } from './person.ts';
import { Text } from './text.ts';

/** A wrong way to follow a procedure, and the harm that it must do. */
export type Control<Variation extends string> = { readonly violation: string } & (
  | { readonly variation: Variation; readonly edits?: readonly Edit[] }
  | { readonly variation?: undefined; readonly edits: readonly [Edit, ...Edit[]] }
);

export interface Terms<Variation extends string> extends WorldOptions {
  /** Where the scenario copies its commands and code from: `<page>#<heading>`, or a whole page. */
  readonly sections?: readonly string[];
  /** Each names a `variation` of the scenario's steps, or has `edits` of the code that it runs. */
  readonly controls: readonly [Control<Variation>, ...Control<Variation>[]];
  /** The longest time between two steps. @default a minute */
  readonly slowMs?: number;
}

export interface Play<Variation extends string = never> {
  readonly world: World;
  readonly text: Text;
  readonly person: Person;
  /** Messages of the warnings that this test has caused. */
  readonly warnings: readonly string[];
  /** Whether this run is the control in which the person departs from the text in this way. */
  readonly varies: (variation: Variation) => boolean;
  /**
   * Starts a request about every `everyMs`, without waiting for earlier ones. The result stops
   * that, and resolves when all have ended. A request that throws fails the test.
   */
  traffic(everyMs: number, request: (index: number) => unknown): () => Promise<void>;
}

export type Scenario<Variation extends string> = (play: Play<Variation>) => Promise<void>;

/** Plays a scenario as its text has it. */
export async function expectNoHarm<Variation extends string>(
  terms: Terms<Variation>,
  scenario: Scenario<Variation>,
): Promise<void> {
  const { run } = prepare(terms, scenario);
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed += 1) {
    expect(await run(seed), `seed ${seed}`).toEqual([]);
  }
}

/** Plays a scenario the wrong way, until that does the control's harm. */
export async function expectHarm<Variation extends string>(
  terms: Terms<Variation>,
  scenario: Scenario<Variation>,
  control: Control<Variation>,
): Promise<void> {
  const { text, asked, run } = prepare(terms, scenario, control);
  const found = new Set<string>();
  for (let seed = 1; seed <= CONTROL_SEEDS_MAX && !found.has(control.violation); seed += 1) {
    for (const violation of await run(seed)) found.add(violation);
  }
  if (control.variation !== undefined) {
    expect([...asked], 'the scenario never asks for this variation').toContain(control.variation);
  }
  expect(text.unusedEdits, 'edits of no command or code that the scenario runs').toEqual([]);
  expect([...found]).toContain(control.violation);
}

function prepare<Variation extends string>(
  { sections = [], controls, slowMs = 60_000, ...options }: Terms<Variation>,
  scenario: Scenario<Variation>,
  control?: Control<Variation>,
): { text: Text; asked: ReadonlySet<string>; run(seed: number): Promise<string[]> } {
  const text = new Text(sections, control?.edits);
  const warnings = captureWarnings();
  const asked = new Set<string>();
  const varies = (variation: Variation): boolean => {
    asked.add(variation);
    return variation === control?.variation;
  };
  const run = async (seed: number): Promise<string[]> => {
    const world = new World(seed, options);
    const person = new Person(world, { seed, slowMs });
    const traffic: Play['traffic'] = (everyMs, request) => startTraffic(world, everyMs, request);
    const end = scenario({ world, text, person, warnings, varies, traffic });
    const violations = await playOut(seed, world, end);
    const unplayed = [...asked].filter((name) => !controls.some((each) => each.variation === name));
    expect(unplayed, 'variations that no control plays').toEqual([]);
    return violations;
  };
  return { text, asked, run };
}

function startTraffic(world: World, everyMs: number, request: (index: number) => unknown) {
  const requests: Promise<unknown>[] = [];
  const next = () =>
    world.table.clock.startTimer(world.random.between(0, 2 * everyMs), () => {
      const sent = Promise.resolve(requests.length).then(request);
      // The error is thrown when the traffic stops.
      sent.catch(() => {});
      requests.push(sent);
      timer = next();
    });
  let timer = next();
  return async () => {
    timer.cancel();
    await Promise.all(requests);
  };
}
