import { describe, expect, test } from 'vitest';
import { captureWarnings } from '../../support/stage/warnings.ts';
import type { Edit } from '../load.ts';
import { CONTROL_SEEDS_MAX, FIRST_SEED, playOut, SEEDS } from '../promise.ts';
import { World, type WorldOptions } from '../world.ts';
import { Person } from './person.ts';
import { Text } from './searched-text.ts';

/** A wrong text, as edits of the sections and messages, and the harm that it must do. */
interface Control {
  readonly edits: readonly Edit[];
  readonly violation: string;
}

export interface Terms extends WorldOptions {
  /** Each a page, or `<page>#<heading>`. */
  readonly sections: readonly string[];
  readonly controls: readonly [Control, ...Control[]];
  /** The longest time between two steps. @default a minute */
  readonly slowMs?: number;
}

export interface Play {
  readonly world: World;
  readonly text: Text;
  readonly person: Person;
  /** Messages of the warnings that this test has caused. */
  readonly warnings: readonly string[];
  /**
   * Starts a request about every `everyMs`, without waiting for earlier ones. The result stops
   * that, and resolves when all have ended. A request that throws fails the test.
   */
  traffic(everyMs: number, request: (index: number) => unknown): () => Promise<void>;
}

/** Tests that a procedure does no harm beside live traffic, and that a wrong text does. */
export function procedure(
  title: string,
  { sections, controls, slowMs = 60_000, ...options }: Terms,
  scenario: (play: Play) => Promise<void>,
): void {
  const run = async (seed: number, text: Text, warnings: readonly string[]) => {
    const world = new World(seed, options);
    const person = new Person(world, { seed, slowMs });
    const type = person.type.bind(person);
    person.type = async (...input) => {
      const output = await type(...input);
      return { ...output, text: text.read(output.text) };
    };
    const traffic: Play['traffic'] = (everyMs, request) => startTraffic(world, everyMs, request);
    return playOut(seed, world, scenario({ world, text, person, warnings, traffic }));
  };

  describe(title, () => {
    test('does no harm', { timeout: 10_000 * SEEDS + 30_000 }, async () => {
      const [text, warnings] = [new Text(sections), captureWarnings()];
      for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed += 1) {
        expect(await run(seed, text, warnings), `seed ${seed}`).toEqual([]);
      }
    });

    test.each(controls)('does harm with wrong text %$: $violation', async (control) => {
      const [text, warnings] = [new Text(sections, control.edits), captureWarnings()];
      const found = new Set<string>();
      for (let seed = 1; seed <= CONTROL_SEEDS_MAX && !found.has(control.violation); seed += 1) {
        for (const violation of await run(seed, text, warnings)) found.add(violation);
      }
      expect(text.unusedEdits, 'edits of a text that nobody has read').toEqual([]);
      expect([...found]).toContain(control.violation);
    });
  });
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
