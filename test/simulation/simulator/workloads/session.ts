import type { Holdfast } from '../../../../lib/api/holdfast.ts';
import type { HintTransport } from '../../../../lib/core/runtime/hints.ts';
import { sleep } from '../../../../lib/core/util/clock.ts';
import { isHoldfastError } from '../../../../lib/core/util/errors.ts';
import type { LeaseOptions } from '../../../../lib/index.ts';
import type { SeededRandom } from '../../../../lib/testing/seeded-random.ts';
import type { SimulatedClient } from '../client.ts';
import { createHoldfast } from '../releases.ts';
import type { World } from '../world.ts';

export const NAMESPACE = 'sim';

/** Random settings that all workloads with holds share. */
export interface Habits {
  readonly clientNames: readonly string[];
  readonly threads: number;
  readonly leaseMs: number;
  readonly requestTimeoutMs: number;
  /** Maximum pause of a thread between two uses. */
  readonly thinkMsMax: number;
  /** True if threads sometimes have their own heartbeat. */
  readonly hasManySessions: boolean;
  /** @default none */
  readonly hints?: HintTransport | undefined;
}

export function drawHabits(random: SeededRandom): Habits {
  const clients = random.integer(2, 6);
  return {
    clientNames: Array.from({ length: clients }, (_, index) => `client-${index + 1}`),
    threads: random.integer(1, 3),
    leaseMs: random.pick([3_000, 5_000, 15_000]),
    // Longer than the slowest normal round trip, and at most a third of the shortest lease.
    requestTimeoutMs: random.pick([150, 400, 650]),
    thinkMsMax: random.pick([100, 1_000, 10_000]),
    hasManySessions: random.chance(0.3),
  };
}

/** One of several concurrent tasks in a process. */
export interface Thread {
  readonly name: string;
  /** Label of its process. */
  readonly label: string;
  readonly holdfast: Holdfast;
  readonly client: SimulatedClient;
  readonly world: World;
  readonly random: SeededRandom;
  /** For each hold of the process, a function to call when the process ends it. */
  readonly holds: Set<() => void>;
}

/** Draws the lease for the next acquisition. Each lease has a session of its own. */
export function leaseOf({ random }: Thread, habits: Habits): LeaseOptions {
  const isOther = habits.hasManySessions && random.chance(0.5);
  return { leaseMs: habits.leaseMs + (isOther ? 1 : 0) };
}

/** Counts errors that are expected because of faults. */
export class Endings {
  readonly counts = { givenUp: 0, outages: 0, lost: 0, closed: 0 };

  /** Counts an expected error, and throws any other. */
  expect(error: unknown): void {
    if (error instanceof DOMException && error.name === 'AbortError') this.counts.givenUp += 1;
    else if (isHoldfastError(error, 'acquire-timeout')) this.counts.givenUp += 1;
    else if (isHoldfastError(error, 'store-unavailable')) this.counts.outages += 1;
    else if (isHoldfastError(error, 'outcome-unknown')) this.counts.outages += 1;
    else if (isHoldfastError(error, 'clock-unknown')) this.counts.outages += 1;
    else if (isHoldfastError(error, 'hold-ended')) this.counts.lost += 1;
    else if (isHoldfastError(error, 'closed')) this.counts.closed += 1;
    else throw error;
  }
}

/** Creates a `Holdfast`, runs several threads with it, and closes it. */
export async function runSession(
  client: SimulatedClient,
  world: World,
  habits: Habits,
  work: (thread: Thread) => Promise<void>,
): Promise<void> {
  const label = `${client.name}.${client.incarnation}`;
  const { random } = client;
  const sockets = world.socketsOf(client);
  const keepsDefaultTimeout = world.faultProfile.hasSlowPeriods || sockets?.keepsDefaultTimeout;
  const holdfast = createHoldfast(client, {
    engine: sockets?.limit(client.engine) ?? client.engine,
    clock: client.clock,
    random,
    label,
    namespace: NAMESPACE,
    mode: 'service',
    requestTimeoutMs: keepsDefaultTimeout ? undefined : habits.requestTimeoutMs,
    hints: habits.hints,
  });
  sockets?.watch(holdfast);
  const holds = new Set<() => void>();
  const threads = Array.from(
    { length: world.phase === 'ending' ? 1 : habits.threads },
    (_, index) =>
      work({ name: `${label}.${index}`, label, holdfast, client, world, random, holds }),
  );
  // Some instances close while threads wait or hold something, which ends their holds.
  if (world.phase !== 'ending' && random.chance(0.2)) {
    await sleep(client.clock, random.between(0, 30_000));
    for (const end of holds) end();
    await holdfast.close();
  }
  await Promise.all(threads);
  await holdfast.close();
}

/** With few sockets, makes calls while a burst fills them. */
function besideBurst({ holdfast, client, world }: Thread, use: () => Promise<void>): Promise<void> {
  const sockets = world.socketsOf(client);
  if (sockets === undefined) return use();
  const endings = new Endings();
  const burst = sockets.burst(holdfast, client, (error) => endings.expect(error));
  // An unexpected error of the burst is thrown below, when `use` has ended.
  burst.catch(() => {});
  return sleep(client.clock, 0.1)
    .then(use)
    .finally(() => burst);
}

/** Repeats something a few times, with pauses, until the session or the fault phase is over. */
export async function repeat(
  thread: Thread,
  habits: Habits,
  endings: Endings,
  use: () => Promise<void>,
): Promise<void> {
  const { client, world, random } = thread;
  for (let uses = random.integer(5, 30); uses > 0 && world.phase !== 'ending'; uses -= 1) {
    await sleep(client.clock, random.between(0, habits.thinkMsMax));
    try {
      await besideBurst(thread, use);
    } catch (error) {
      endings.expect(error);
      if (isHoldfastError(error, 'closed')) return;
    }
  }
}
