/**
 * Servers on real sockets stall, and then work off their queues, including abandoned requests. Time
 * is virtual, and waits for the sockets. In real time, a busy machine would be an overload itself.
 */
import { once } from 'node:events';
import { createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Clock, sleep } from '../../../lib/core/util/clock.ts';
import { type Balancer, type GroupMember, group } from '../../../lib/group/index.ts';
import { VirtualTable } from '../../../lib/testing/index.ts';
import { copiedRetryLoop } from '../../support/features/copied-retry-loop.ts';
import { Call } from '../../support/stage/call.ts';

const SERVERS = 5;
const SERVICE_MS = 200;
/** Half of the servers' capacity, so three attempts for each call overload them. */
const ARRIVAL_MS = 80;
const ATTEMPT_TIMEOUT_MS = 2_000;
const STALL_MS = 6_000;
const CALLS = 350;
const LAST_CALLS = 50;

type Handler = (request: IncomingMessage, response: ServerResponse) => Promise<void>;
type Client = (servers: Balancer, network: Loopback, clock: Clock) => Promise<number>;

/** HTTP on the loopback interface, which knows whether a message is still on its way. */
class Loopback {
  /** The requests that a client waits for, by their unique paths. */
  readonly #awaited = new Map<string, AbortSignal>();
  readonly #inHandler = new Set<string | undefined>();
  #sent = 0;

  /** Starts a server, and returns its address. */
  async serve(handle: Handler): Promise<string> {
    const server = createServer(async (request, response) => {
      this.#inHandler.add(request.url);
      await handle(request, response);
      this.#inHandler.delete(request.url);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  async send({ address }: GroupMember, signal: AbortSignal): Promise<number> {
    const path = `/${this.#sent++}`;
    this.#awaited.set(path, signal);
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(`http://${address}${path}`, { signal, agent: false }, resolve).on('error', reject);
    }).finally(() => this.#awaited.delete(path));
    const { statusCode } = response.resume();
    if (statusCode !== 200) throw new Error(`${address} responded with ${statusCode}`);
    return statusCode;
  }

  /** Waits until every client is waiting for a server's work, and none for a socket. */
  async settle(): Promise<void> {
    while (
      [...this.#awaited].some(([path, { aborted }]) => aborted || !this.#inHandler.has(path))
    ) {
      await setImmediate();
    }
  }
}

/** Serves one request at a time, once its stall is over. */
function stalledHandler(clock: Clock): Handler {
  let queue = sleep(clock, STALL_MS);
  return async (_, response) => {
    queue = queue.then(() => sleep(clock, SERVICE_MS));
    await queue;
    response.end();
  };
}

/** Returns the names of the last calls' errors. Arrivals don't wait for responses. */
async function errorsAtEnd(client: Client): Promise<string[]> {
  const table = new VirtualTable();
  const { clock } = table;
  const network = new Loopback();
  const images = group(table.process('site').holdfast, 'images');
  for (let index = 0; index < SERVERS; index += 1) {
    await clock.run(images.join({ address: await network.serve(stalledHandler(clock)) }));
  }
  await clock.run(images.follow());
  const servers = images.balancer();
  const calls: Call<number>[] = [];
  while (calls.length < CALLS || calls.some(({ isOver }) => !isOver)) {
    if (calls.length < CALLS) calls.push(new Call(client(servers, network, clock)));
    await network.settle();
    await clock.advance(ARRIVAL_MS);
  }
  const errors = calls.map(({ error }) => (error as Error | undefined)?.name ?? []);
  expect(errors.flat(), 'the stall must fail some calls').not.toEqual([]);
  return errors.slice(-LAST_CALLS).flat();
}

const withBudget: Client = (servers, network) =>
  servers.withRetries((member, signal) => network.send(member, signal), {
    attemptTimeoutMs: ATTEMPT_TIMEOUT_MS,
  });

const withoutBudget: Client = (servers, network, clock) =>
  copiedRetryLoop(servers, (member) => {
    const controller = new AbortController();
    const timer = clock.startTimer(ATTEMPT_TIMEOUT_MS, () => controller.abort());
    return network.send(member, controller.signal).finally(() => timer.cancel());
  });

describe('after a stall, servers on real sockets', () => {
  test('recover if their client uses withRetries', async () => {
    expect(await errorsAtEnd(withBudget)).toEqual([]);
  });

  test('stay down if their client retries without a budget', async () => {
    expect(await errorsAtEnd(withoutBudget)).toEqual(Array(LAST_CALLS).fill('AbortError'));
  });
});
