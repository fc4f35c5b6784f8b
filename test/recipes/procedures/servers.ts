import type { Holdfast } from '../../../lib/index.ts';
import type { World } from '../world.ts';

const SERVERS = 3;
const REPLACEMENT_MS = 10_000;

interface Server<Version> {
  readonly holdfast: Holdfast;
  readonly version: Version;
  readonly requests: Promise<unknown>[];
}

/** The servers of an application, whose versions overlap during a deployment. */
export class Servers<Version> {
  readonly #world: World;
  readonly #running: Server<Version>[] = [];

  constructor(world: World, version: Version) {
    this.#world = world;
    this.start(version);
  }

  /** Gives a request to any server. While none runs, the request is dropped. */
  async serve(handle: (holdfast: Holdfast, version: Version) => Promise<unknown>): Promise<void> {
    if (this.#running.length === 0) return;
    const { holdfast, version, requests } = this.#world.random.pick(this.#running);
    const request = handle(holdfast, version);
    requests.push(request);
    await request;
  }

  /** Replaces one server at a time. Resolves when the old ones have finished their requests. */
  async deploy(version: Version): Promise<void> {
    if (this.#running.length === 0) return this.start(version);
    for (let index = 0; index < SERVERS; index += 1) {
      await this.#drain(this.#running.splice(index, 1, this.#boot(version)));
      if (index < SERVERS - 1) await this.#world.sleep(REPLACEMENT_MS);
    }
  }

  /** Starts the servers that aren't running. */
  start(version: Version): void {
    while (this.#running.length < SERVERS) this.#running.push(this.#boot(version));
  }

  stop(): Promise<void> {
    return this.#drain(this.#running.splice(0));
  }

  #boot(version: Version): Server<Version> {
    return { holdfast: this.#world.process('server').holdfast, version, requests: [] };
  }

  async #drain(servers: readonly Server<Version>[]): Promise<void> {
    await Promise.allSettled(servers.flatMap(({ requests }) => requests));
    await Promise.all(servers.map(({ holdfast }) => holdfast.close()));
  }
}
