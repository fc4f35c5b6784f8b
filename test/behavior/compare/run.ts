/** Runs one scenario on one version, in virtual time. */
import type { Library } from '../../mutation/load.ts';
import { forgetWarnings } from '../../support/stage/forget-warnings.ts';
import { unhandledDuring } from '../rejections.ts';
import { withWarnings } from '../warnings.ts';
import { Dice } from './dice.ts';
import { playPeriod } from './history.ts';
import { drawTimes, type Load } from './load.ts';
import type { Arrival, Deployment } from './program.ts';
import { PROGRAMS, type Scenario } from './scenario.ts';
import { type Process, World } from './world.ts';

type Invoke = (arrival: Arrival) => Promise<unknown>;
type Failure = Error & { readonly code?: string };

const DELIVERIES_MAX = 3;
const HUNG_AFTER_MS = 600_000;

/** Starts the program in a process. Returns a handler that gives each call its time limits. */
function handlerOf(deployment: Deployment, process: Process, { timeoutMs, signalMs }: Load) {
  const serve = deployment.start(process);
  return async (arrival: Arrival, killedAtMs: number): Promise<unknown> => {
    if (signalMs === undefined) return serve(arrival, { timeoutMs }, killedAtMs);
    const caller = new AbortController();
    const timer = process.clock.startTimer(signalMs, () => caller.abort(new Error('signal')));
    return serve(arrival, { timeoutMs, signal: caller.signal }, killedAtMs).finally(() =>
      timer.cancel(),
    );
  };
}

function invokerOf(world: World, deployment: Deployment, load: Load, name: string): Invoke {
  const { lambdaMs, frozenClock } = load;
  if (lambdaMs === undefined) {
    const service = world.startService(name);
    let handle: ReturnType<typeof handlerOf> | undefined;
    return (arrival) =>
      service.run(async () => {
        handle ??= handlerOf(deployment, service, load);
        return handle(arrival, Infinity);
      });
  }
  const init = (environment: Process) => {
    const handle = handlerOf(deployment, environment, load);
    const handler = (arrival: Arrival) => handle(arrival, world.nowMs + lambdaMs);
    return deployment.isUnwrapped ? handler : environment.holdfast.handler(handler);
  };
  const deployed = world.deploy(name, init, { timeoutMs: lambdaMs, frozenClock });
  return (arrival) => deployed.invoke(arrival);
}

class Run {
  readonly world: World;
  readonly #scenario: Scenario;
  readonly #dice: Dice;
  #invokers: readonly Invoke[] = [];
  /** Arrivals whose last delivery has not ended. */
  #open = 0;
  /** The latest time at which a delivery has begun or will begin. */
  #lastDeliveryMs = 0;
  /** A call that the library refuses would fail alike on both versions, and so compare nothing. */
  #misuse: Failure | undefined;

  constructor(lib: Library, scenario: Scenario) {
    this.world = new World(lib, scenario.load, `${scenario.id}/0/table`);
    this.#scenario = scenario;
    this.#dice = new Dice(`${scenario.id}/0`);
  }

  async play(): Promise<void> {
    const { world } = this;
    const { clock, capacity } = world.table;
    const { id, program, load, settings, history } = this.#scenario;
    const deployment = await clock.run(
      Promise.resolve(PROGRAMS[program].deploy(world, settings, load)),
    );
    capacity.reset();
    this.#invokers = Array.from({ length: load.processes }, (_, index) =>
      invokerOf(world, deployment, load, `process-${index}`),
    );
    const timesMs = drawTimes(this.#dice, load);
    for (const period of history) void playPeriod(world, period, timesMs);
    this.#planChanges(deployment, timesMs.at(-1) ?? 0);
    this.#planArrivals(timesMs);

    await clock.settle();
    while (this.#open > 0 && world.nowMs < this.#lastDeliveryMs + HUNG_AFTER_MS) {
      if (!(await clock.step())) break;
    }
    if (this.#misuse) throw new Error(`The scenario ${id} can't run.`, { cause: this.#misuse });
    await deployment.finish?.();
  }

  #planChanges({ change }: Deployment, spanMs: number): void {
    let previous: Promise<unknown> = Promise.resolve();
    for (let count = 0; count < (this.#scenario.settings.changes ?? 0); count += 1) {
      void this.world.sleep(this.#dice.between(0, spanMs)).then(() => {
        // A cap throttles the operator too. Readers are not expected to see a change that failed.
        previous = previous.then(change).catch(() => {});
      });
    }
  }

  #planArrivals(timesMs: readonly number[]): void {
    const dice = this.#dice;
    const { burst, againMs = 0, duplicates = 0 } = this.#scenario.load;
    const { keys = 1, largeShare = 0 } = this.#scenario.settings;
    for (const [round, atMs] of timesMs.entries()) {
      for (let index = 0; index < burst; index += 1) {
        const key = `key-${dice.integer(0, keys - 1)}`;
        const arrival = { id: `event-${round}-${index}`, key, isLarge: dice.chance(largeShare) };
        void this.#deliver(arrival, atMs);
        if (dice.chance(duplicates)) void this.#deliver(arrival, atMs + againMs);
      }
    }
  }

  async #deliver(arrival: Arrival, afterMs: number): Promise<void> {
    const { world } = this;
    const { againMs } = this.#scenario.load;
    // Drawn before any call ends, so that the draws don't depend on the version.
    const deliveries = Array.from(
      { length: againMs === undefined ? 1 : DELIVERIES_MAX },
      (_, index) => ({
        delayMs: index === 0 ? afterMs : (againMs ?? 0),
        invoke: this.#dice.pick(this.#invokers),
      }),
    );
    this.#open += 1;
    for (const { delayMs, invoke } of deliveries) {
      this.#lastDeliveryMs = Math.max(this.#lastDeliveryMs, world.nowMs + delayMs);
      await world.sleep(delayMs);
      const failure = await invoke(arrival).then(
        (value) => void world.trace.note(`${arrival.id} returns`, value),
        (error: Failure) => error,
      );
      if (failure === undefined) break;
      world.trace.note(`${arrival.id} throws`, failure);
      if (failure instanceof TypeError || failure.code === 'invalid-argument')
        this.#misuse = failure;
    }
    this.#open -= 1;
  }
}

/** Returns every request, response, result, and warning of a scenario, with its time. */
export async function observe(lib: Library, scenario: Scenario): Promise<readonly string[]> {
  const run = new Run(lib, scenario);
  const { trace, tally } = run.world;
  const { result: rejections, codes } = await withWarnings(
    () => unhandledDuring(() => run.play()),
    (warning) => trace.note('warning', warning),
  );
  if (codes.length > 0) forgetWarnings(lib);
  trace.note('end', { tally, rejections });
  return trace.events;
}
