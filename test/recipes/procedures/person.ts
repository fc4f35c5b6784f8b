import type { World } from '../world.ts';
import { type Keyboard, type Output, runCommand } from './terminal.ts';

/** Each seed takes the next of these, so six seeds meet them all. */
const HABITS = ['quick', 'slow', 'repeats', 'stops', 'rolls back', 'starts over'] as const;

export interface Step {
  readonly run: () => unknown;
  /** Takes the step back. A step without it is skipped in a rollback. */
  readonly undo?: () => unknown;
}

/** Somebody who follows a procedure to the letter, while the application runs. */
export class Person {
  readonly habit: (typeof HABITS)[number];
  readonly #world: World;
  readonly #slowMs: number;

  constructor(world: World, { seed, slowMs }: { seed: number; slowMs: number }) {
    this.habit = HABITS[seed % HABITS.length] ?? 'quick';
    this.#world = world;
    this.#slowMs = slowMs;
  }

  /** Lets traffic pass, so that whatever the person has seen is old. */
  hesitate(): Promise<void> {
    const [least, most] = this.habit === 'quick' ? [0, 0.02] : [this.habit === 'slow' ? 0.9 : 0, 1];
    return this.#world.sleep(this.#world.random.between(least, most) * this.#slowMs);
  }

  /**
   * Takes the steps by the person's habit, and hesitates after each. One who `repeats` takes each
   * twice. One who `stops` or `rolls back` ends at any step, and the latter undoes the steps in
   * reverse. One who `starts over` rolls back, and then takes all.
   *
   * @returns whether all steps are in effect
   */
  async follow(steps: readonly (Step | Step['run'])[]): Promise<boolean> {
    const all = steps.map((step): Step => (typeof step === 'function' ? { run: step } : step));
    const runs = all.map(({ run }) => run);
    const { habit } = this;
    if (habit === 'quick' || habit === 'slow' || habit === 'repeats') {
      await this.#take(habit === 'repeats' ? runs.flatMap((run) => [run, run]) : runs);
      return true;
    }
    const most = habit === 'stops' ? all.length - 1 : all.length;
    const count = 1 + Math.floor(this.#world.random.fraction() * most);
    await this.#take(runs.slice(0, count));
    if (habit === 'stops') return count === all.length;
    await this.#take(
      all
        .slice(0, count)
        .flatMap(({ undo }) => undo ?? [])
        .reverse(),
    );
    if (habit === 'starts over') await this.#take(runs);
    return habit === 'starts over';
  }

  /** Runs a command of `holdfast`, and reads what it prints. */
  type(command: string, keyboard: Keyboard = {}): Promise<Output> {
    return runCommand(this.#world.table, command, keyboard);
  }

  async #take(actions: readonly Step['run'][]): Promise<void> {
    for (const action of actions) {
      await action();
      await this.hesitate();
    }
  }
}
