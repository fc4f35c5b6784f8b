import { isDeepStrictEqual } from 'node:util';
import type { Config, RolloutState } from '../../../../lib/config/index.ts';
import type { RolloutOrder } from '../../../../lib/config/rollout/rollout-machine.ts';
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { Configs, type Limits } from '../../../support/features/configs.ts';

const STEP_MS = 2_500;
const STEPS = [20, 50, 80].map((percent) => ({ percent, forMs: STEP_MS }));
const UNITS = Array.from({ length: 8 }, (_, index) => `user-${index}`);
const DELAYS = ['pause', 'resume', 'resume'] as const;
const ENDINGS = ['abort', 'finish'] as const;

/** Operators steer rollouts at random, and every answer is compared with the earlier ones. */
class Run {
  readonly violations: string[] = [];
  readonly #random: SeededRandom;
  readonly #configs: Configs;
  readonly #operators: readonly Config<Limits>[];
  readonly #observer: Config<Limits>;
  /** One that remembers what it has served, and a new one each time, which doesn't. */
  readonly #servers: readonly (() => Config<Limits>)[];
  /** Last state of each version's rollout. */
  readonly #states = new Map<number, RolloutState>();
  /** The newest version that each server has given to each unit. */
  readonly #served = new Map<string, number>();
  /** In some runs most rollouts reach their last step, in others few do. */
  readonly #endingRate: number;
  #version = 0;

  constructor(library: Library, seed: number) {
    this.#random = new SeededRandom(seed);
    this.#endingRate = this.#random.pick([0.05, 0.3]);
    const configs = new Configs(library);
    const { stage } = configs;
    this.#configs = configs;
    this.#operators = ['a', 'b'].map((label) => configs.of(stage.process(label)));
    this.#observer = configs.of(stage.process('observer'));
    const process = stage.process('server');
    const server = configs.of(process, { pollMs: 100 });
    this.#servers = [() => server, () => configs.of(process, { pollMs: 100 })];
  }

  async play(): Promise<void> {
    const { stage } = this.#configs;
    this.#version = await this.#configs.publishes(this.#observer, 0);
    await stage.run(this.#publish(this.#observer));
    for (let round = 0; round < 40; round += 1) {
      // Short waits are frequent, so that calls come just before and after the ends of steps.
      await stage.advance(this.#random.integer(150, this.#random.pick([300, 1_500, STEP_MS])));
      await stage.run(Promise.all(this.#operators.map((operator) => this.#act(operator))));
      await stage.advance(150);
      await stage.run(this.#check());
    }
    await stage.advance(86_400_000);
    for (const { version, rollout } of await stage.run(this.#observer.history({ limit: 100 }))) {
      if (version > 1) await stage.run(this.#checkAnswers(version, rollout));
    }
  }

  async #act(operator: Config<Limits>): Promise<void> {
    const random = this.#random;
    if (random.chance(0.5)) return;
    const expectedVersion = this.#version;
    const hasEnded = this.#states.get(expectedVersion)?.percent === undefined;
    const order = random.pick<RolloutOrder>(random.chance(this.#endingRate) ? ENDINGS : DELAYS);
    try {
      if (random.chance(hasEnded ? 0.4 : 0.05)) return await this.#publish(operator);
      const { state } = await operator.rollout[order]({ expectedVersion });
      const wanted = { abort: 'aborted', finish: 'finished' }[order as string] ?? state;
      if (state !== wanted) this.violations.push(`${order} returned ${state}`);
      if (state === 'aborted') this.#note(expectedVersion, { state });
    } catch (error) {
      const { code = '' } = error as { readonly code?: string };
      if (!/^(rollout-|config-conflict)/.test(code)) throw error;
    }
  }

  async #publish(operator: Config<Limits>): Promise<void> {
    const options = { rollout: { steps: STEPS }, supersede: this.#random.chance(0.3) };
    const { version } = await operator.publish({ uploads: this.#version }, options);
    this.#version = Math.max(this.#version, version);
  }

  async #check(): Promise<void> {
    for (const { version, rollout } of await this.#observer.history({ limit: 3 })) {
      if (version > 1) await this.#checkAnswers(version, rollout);
    }
    for (const [index, makeServer] of this.#servers.entries()) {
      const server = makeServer();
      for (const unit of UNITS) {
        const { version } = await server.valueFor(unit);
        const before = this.#served.get(`${index} ${unit}`) ?? 0;
        this.#served.set(`${index} ${unit}`, version);
        if (this.#isCalledOff(version)) this.violations.push(`${version} is served after its end`);
        if (version < before && !this.#isCalledOff(before)) {
          this.violations.push(`${unit} went back from ${before} to ${version}`);
        }
      }
    }
  }

  async #checkAnswers(version: number, inHistory: RolloutState | undefined): Promise<void> {
    if (inHistory === undefined) return void this.violations.push(`${version} has no outcome`);
    this.#note(version, inHistory);
    const status = await this.#observer.rollout.status({ version });
    const { outcome, rollout } = await this.#observer.converged({ version, timeoutMs: 0 });
    for (const answer of [status, rollout]) {
      if (answer === undefined) this.violations.push(`the rollout of ${version} is forgotten`);
      else this.#note(version, answer);
    }
    if ((outcome === 'rejected') !== this.#isCalledOff(version)) {
      this.violations.push(`converged() says ${outcome} about ${version}`);
    }
  }

  /** Compares an answer with the last one about the same version. */
  #note(version: number, answer: RolloutState): void {
    const before = this.#states.get(version);
    if (before !== undefined && !mayFollow(before, answer)) {
      this.violations.push(`${version}: ${JSON.stringify(before)}, then ${JSON.stringify(answer)}`);
    }
    if (answer.state === 'paused' && answer.percent === 100) {
      this.violations.push(`${version} is paused after its last step`);
    }
    this.#states.set(version, { ...(before?.state === answer.state && before), ...answer });
  }

  #isCalledOff(version: number): boolean {
    return ['aborted', 'superseded'].includes(this.#states.get(version)?.state ?? '');
  }
}

function mayFollow(before: RolloutState, after: RolloutState): boolean {
  if (before.percent !== undefined) return (after.percent ?? 100) >= before.percent;
  // It can still be aborted, or finished on request.
  if (before.cause === 'elapsed') return ['finished', 'aborted'].includes(after.state);
  const details = ({ cause, by, endedAt }: RolloutState) => [cause, by, endedAt];
  const hasDetails = before.cause !== undefined && after.cause !== undefined;
  return (
    before.state === after.state &&
    (!hasDetails || isDeepStrictEqual(details(before), details(after)))
  );
}

guarantee(
  'rollouts under random calls: units never go back, an abort is final, and all answers agree',
  {
    without: [
      'rollout-finished-after-its-abort',
      'rollout-resumed-a-step-earlier',
      'rollout-paused-after-its-end',
      'rollout-outcome-forgotten',
    ],
  },
  async (library) => {
    for (let seed = 1; seed <= 30; seed += 1) {
      const run = new Run(library, seed);
      await run.play();
      if (run.violations.length > 0) return false;
    }
    return true;
  },
);
