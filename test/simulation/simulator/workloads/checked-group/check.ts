import { sleep } from '../../../../../lib/core/util/clock.ts';
import type { SimulatedClient } from '../../client.ts';
import type { HealthRecord } from './record.ts';

/** Behaviors that make a member healthy or sick if they last. */
export const PASSING = ['passes', 'passes-slowly'] as const;
export const FAILING = ['fails', 'throws', 'hangs', 'passes-too-late'] as const;

export type Behavior = (typeof PASSING)[number] | (typeof FAILING)[number] | 'flaps';

/** Quick passes are the most frequent, so that members join and come back within a short run. */
const DRAWN: readonly Behavior[] = [
  ...PASSING,
  ...FAILING,
  'flaps',
  'flaps',
  'passes',
  'passes',
  'passes',
];

/** A health check that changes its behavior every few calls, and ignores its signal. */
export class UnsteadyCheck {
  readonly record: HealthRecord;
  /** Behavior of each call so far. */
  readonly calls: Behavior[] = [];
  readonly #client: SimulatedClient;
  #behavior: Behavior = 'passes';
  #callsLeft: number;

  constructor(client: SimulatedClient, record: HealthRecord) {
    this.#client = client;
    this.record = record;
    this.#callsLeft = client.random.chance(0.6) ? 1 : 0;
  }

  /** Gives all further calls this behavior. */
  keep(behavior: Behavior): void {
    this.#behavior = behavior;
    this.#callsLeft = Infinity;
  }

  readonly run = async (signal: AbortSignal): Promise<boolean> => {
    const { clock, random } = this.#client;
    const behavior = this.#nextBehavior();
    this.record.beginCheck();
    const onAbort = () => this.record.endCheck('aborted');
    signal.addEventListener('abort', onAbort);
    if (behavior === 'hangs') await new Promise(() => {});
    if (behavior === 'passes-slowly') await sleep(clock, random.between(0, 8_500));
    if (behavior === 'passes-too-late') await sleep(clock, random.between(9_500, 20_000));
    signal.removeEventListener('abort', onAbort);
    const passes = behavior === 'flaps' ? random.chance(0.5) : behavior.startsWith('passes');
    if (!signal.aborted) this.record.endCheck(passes ? 'pass' : 'failure');
    if (behavior === 'throws') throw new Error('no space left on device');
    return passes;
  };

  #nextBehavior(): Behavior {
    const { random } = this.#client;
    if (this.#callsLeft === 0) {
      this.#behavior = random.pick(DRAWN);
      const isLong = this.#behavior === 'hangs' || this.#behavior === 'passes-too-late';
      this.#callsLeft = isLong ? 1 : random.integer(2, 6);
    }
    this.#callsLeft -= 1;
    this.calls.push(this.#behavior);
    return this.#behavior;
  }
}
