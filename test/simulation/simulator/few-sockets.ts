/**
 * `few-sockets` draws one of the workloads in `QUEUEING`, and gives each instance two or three
 * sockets, so that its calls queue. Bursts of locks on other keys fill the sockets. In
 * `transactions`, each process instead runs twice as many calls at once as it has sockets, calls on
 * lists get aborted, and a fifth of the responses are errors. Earlier releases and the cold
 * functions of `claims` have no limit on sockets.
 *
 * The usual checkers apply, and the queue must lose no place. `queued` counts the workload's own
 * requests that have waited, and `unsent` those that gave up.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Engine, Failed } from '../../../lib/core/table/engine.ts';
import { sleep } from '../../../lib/core/util/clock.ts';
import type { Holdfast } from '../../../lib/index.ts';
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts';
import { withSockets } from '../../support/stage/sockets.ts';
import { failed, passed, type Verdict } from '../checkers/verdict.ts';
import type { SimulatedClient } from './client.ts';
import { logUniform } from './faults.ts';
import { runtimeOf } from './releases.ts';

const IN_BURST = new AsyncLocalStorage<true>();

/** Gives instances two or three sockets, keeps those busy, and watches the queues before them. */
export class FewSockets {
  readonly count: number;
  /** Only with the default timeout does a call get more time for its wait in the queue. */
  readonly keepsDefaultTimeout: boolean;
  /** Requests that have waited, and those that then gave up. Those of bursts don't count. */
  readonly traffic = { queued: 0, unsent: 0 };
  #keys = 0;
  #violation: Verdict | undefined;

  constructor(random: SeededRandom) {
    this.count = random.integer(2, 3);
    this.keepsDefaultTimeout = random.chance(0.5);
  }

  limit(engine: Engine): Engine {
    return withSockets(engine, this.count);
  }

  /** Counts the waits in an instance's queue, and notices a place that no request is using. */
  watch(holdfast: Holdfast): void {
    const { admission } = runtimeOf(holdfast).client;
    const [send, count] = [admission.send.bind(admission), admission.count.bind(admission)];
    const pending = new Set<Promise<unknown>>();
    const track = <Result>(request: Promise<Result>) => {
      const end = () => pending.delete(request);
      pending.add(request);
      request.then(end, end);
      return request;
    };
    admission.count = (request) => track(count(request));
    admission.send = (place, request) => {
      if (admission.isFull && pending.size < this.count) {
        const explanation = `${pending.size} requests fill ${this.count} sockets`;
        this.#violation ??= failed('place-lost', explanation);
      }
      const isCounted = admission.isFull && !IN_BURST.getStore();
      const sending = track(send(place, request));
      if (isCounted) void this.#countWait(sending);
      return sending;
    };
  }

  /**
   * Takes more locks at once than there are sockets, on keys that no checker reads. The first wave
   * delays the start of the caller's next call, and later waves delay its further requests.
   */
  async burst(
    holdfast: Holdfast,
    { clock, random }: SimulatedClient,
    onError: (error: unknown) => void,
  ): Promise<void> {
    const useLock = async () => {
      this.#keys += 1;
      const result = await holdfast.lock(`burst-${this.#keys}`).tryAcquire();
      if (result.acquired) await result.hold.release();
    };
    const call = () => IN_BURST.run(true, useLock).catch(onError);
    for (let waves = random.pick([0, 1, 1, 2]); waves > 0; waves -= 1) {
      // In a long queue, begun work overtakes, and callers give up.
      const length = random.chance(0.05) ? 30 : this.count + 1;
      await Promise.all(Array.from({ length }, call));
      if (waves > 1) await sleep(clock, logUniform(random, 1, 1_000));
    }
  }

  check(): { readonly name: string; readonly verdict: Verdict } {
    return { name: 'sockets', verdict: this.#violation ?? passed(0) };
  }

  async #countWait(sending: Promise<unknown>): Promise<void> {
    this.traffic.queued += 1;
    const result = (await sending.catch(() => undefined)) as Partial<Failed> | undefined;
    if (result?.failure?.message === 'no response on any connection') this.traffic.unsent += 1;
  }
}
