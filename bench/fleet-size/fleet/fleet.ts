import type { HintSubscriber, HintTransport } from '../../../lib/core/runtime/hints.ts';
import { sleep } from '../../../lib/core/util/clock.ts';
import { type Group, group, type JoinOptions, type Membership } from '../../../lib/group/index.ts';
import type { Bill } from '../../../lib/testing/capacity-meter.ts';
import type { ItemChange } from '../../../lib/testing/emulator/tables.ts';
import { type Process, World } from '../world.ts';

/** A measurement that is repeated for fleets of several sizes. */
export interface Scenario {
  readonly name: string;
  readonly title: string;
  readonly sizes: readonly number[];
  readonly metrics: Readonly<Record<string, Metric>>;
  measure(fleet: Fleet, size: number): Promise<Record<string, number>>;
}

export interface Metric {
  readonly label: string;
  readonly unit: '$' | 's' | '%' | '';
  readonly atMost?: number;
}

export interface Server extends Process {
  readonly number: number;
  readonly servers: Group;
  membership?: Membership;
}

const HINT_MS = 20;
const GIVE_UP_MS = 120_000;

/** Servers that join and follow a group. Keys are not throttled until {@link measure}. */
export class Fleet extends World {
  readonly running = new Set<Server>();
  /** Servers whose `join()` or `follow()` has thrown. */
  readonly failedStarts = new Set<Server>();
  readonly #started: Server[] = [];

  constructor(seed: number, onChange?: (change: ItemChange) => void) {
    super(seed, onChange);
    this.capacity.throttles = false;
  }

  start(count: number, hints?: HintTransport): Server[] {
    return Array.from({ length: count }, () => {
      const process = this.process({ hints });
      const server = {
        ...process,
        number: this.#started.length,
        servers: group(process.holdfast, 'servers'),
      };
      this.#started.push(server);
      this.running.add(server);
      return server;
    });
  }

  /** Runs `work` in each server, at a random time within `spreadMs`. */
  spread(
    servers: readonly Server[],
    spreadMs: number,
    work: (server: Server) => unknown,
  ): Promise<unknown> {
    const delayed = (server: Server) => sleep(server.clock, spreadMs * this.random.fraction());
    return Promise.all(servers.map((server) => delayed(server).then(() => work(server))));
  }

  async join(server: Server, name = 'servers', options: JoinOptions = {}): Promise<void> {
    const address = `10.0.${server.number >> 8}.${server.number & 255}:8080`;
    const details = { address, zone: 'eu-1a', ...options };
    const membership = await group(server.holdfast, name).join(details);
    if (name === 'servers') server.membership = membership;
  }

  /** Joins and follows. After an error it tries again a second later. */
  async boot(server: Server): Promise<void> {
    for (const step of [() => this.join(server), () => server.servers.follow()]) {
      while (
        await step().then(
          () => false,
          () => true,
        )
      ) {
        this.failedStarts.add(server);
        await sleep(server.clock, 1_000);
      }
    }
  }

  /** Makes all servers members and followers, and waits until they are quiet. */
  async settle(
    servers: Server[],
    names = ['servers'],
    options: JoinOptions = {},
  ): Promise<Server[]> {
    const inEach = (spreadMs: number, work: (server: Server, name: string) => unknown) =>
      this.clock.run(
        this.spread(servers, spreadMs, (server) =>
          Promise.all(names.map((name) => work(server, name))),
        ),
      );
    // Spread over a whole interval, heartbeats weigh the same on any part of a bill.
    await inEach(options.heartbeatMs ?? 5_000, (server, name) => this.join(server, name, options));
    await inEach(5_000, ({ holdfast }, name) => group(holdfast, name).follow());
    await this.clock.advance(10_000);
    return servers;
  }

  /** Ends the setup: from here on, units count and keys are throttled. */
  measure(): void {
    this.capacity.reset();
    this.capacity.throttles = true;
  }

  async billFor(durationMs: number): Promise<Bill> {
    this.measure();
    await this.clock.advance(durationMs);
    return this.capacity.bill();
  }

  /** Returns the seconds until every server is a member and sees exactly the running ones. */
  secondsUntilAgreement(): Promise<number> {
    return this.secondsUntil(() => this.#agrees(), 250);
  }

  async secondsUntil(isDone: () => boolean, stepMs = 20): Promise<number> {
    const startMs = this.clock.monotonicMs();
    while (!isDone()) {
      if (this.clock.monotonicMs() - startMs > GIVE_UP_MS) throw new Error('processes never agree');
      await this.clock.advance(stepMs);
    }
    return (this.clock.monotonicMs() - startMs) / 1_000;
  }

  /** Returns a transport that loses no hint. */
  hints(): HintTransport {
    const topics = new Map<HintSubscriber, string>();
    return {
      subscribe: ({ kind, name }, subscriber) => {
        topics.set(subscriber, `${kind} ${name}`);
        this.clock.startTimer(HINT_MS, () => subscriber.onConnected());
        return () => topics.delete(subscriber);
      },
      publish: (hint) =>
        this.clock.startTimer(HINT_MS, () => {
          for (const [subscriber, topic] of topics) {
            if (topic === `${hint.kind} ${hint.name}`) subscriber.onHint(hint);
          }
        }),
    };
  }

  /** Node keeps a follower's signals until they abort, and with them the whole fleet. */
  async close(): Promise<void> {
    for (const { holdfast } of this.#started) void holdfast.close();
    await this.clock.advance(0);
  }

  #agrees(): boolean {
    const all = [...this.running];
    const truth = new Set(all.map(({ membership }) => membership?.incarnation));
    const views = all.map(({ servers }) => servers.current?.members ?? []);
    return (
      all.every(({ membership }) => membership?.state === 'joined') &&
      views.every((members) => members.length === all.length) &&
      views.every((members) => members.every(({ incarnation }) => truth.has(incarnation)))
    );
  }
}
