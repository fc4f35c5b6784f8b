/**
 * Uses one of the libraries, on command from `bench/peer-libraries/team.ts`:
 *
 *   worker.mjs <library> <port>
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from './client.ts';
import { LIBRARIES } from './libraries.ts';
import type { CommandResult, Commands, LockEvent } from './team.ts';

/** A run ends by killing its process, and the next must not wait for the locks that it left. */
const CONTENDED = `contended ${process.pid}`;
const HOLD_MS = 5;
const RETRY_MS = 100;
const ATTEMPTS = 20;

const [, , libraryName, port] = process.argv;
const library = LIBRARIES.find(({ name }) => name === libraryName);
if (library === undefined) throw new Error(`no library is called ${libraryName}`);
const open = () => library.open(Number(port));

const clients: Client[] = [];

const commands: Commands = {
  async first() {
    const startMs = performance.now();
    const client = await open();
    const release = await take(client, 'first');
    const tookMs = performance.now() - startMs;
    await release();
    clients.push(client);
    return tookMs;
  },

  async cycle(times) {
    const tookMs: number[] = [];
    for (let time = 0; time < times; time += 1) {
      const startMs = performance.now();
      for (const client of clients) await (await take(client, 'cycle'))();
      tookMs.push(performance.now() - startMs);
    }
    return tookMs;
  },

  async join(size) {
    const joining = Array.from({ length: size }, async (_, number) => {
      const client = await open();
      await (await take(client, `warm-up ${number}`))();
      return client;
    });
    clients.splice(0, clients.length, ...(await Promise.all(joining)));
  },

  async contend(durationMs) {
    const endMs = performance.now() + durationMs;
    const loopAtStart = performance.eventLoopUtilization();
    const waits = clients.map(() => ({ sinceMs: performance.now(), longestMs: 0, grants: 0 }));
    const contender = async (client: Client, own: (typeof waits)[number]) => {
      while (performance.now() < endMs) {
        own.sinceMs = performance.now();
        const release = await take(client, CONTENDED);
        if (performance.now() > endMs) return;
        own.longestMs = Math.max(own.longestMs, performance.now() - own.sinceMs);
        own.grants += 1;
        own.sinceMs = Number.POSITIVE_INFINITY;
        await sleep(HOLD_MS);
        await release();
      }
    };
    clients.forEach((client, number) => {
      const own = waits[number];
      if (own !== undefined) void contender(client, own);
    });
    await sleep(durationMs);
    const stillMs = waits.map(({ sinceMs }) => performance.now() - sinceMs);
    return {
      grants: waits.reduce((total, { grants }) => total + grants, 0),
      served: waits.filter(({ grants }) => grants > 0).length,
      longestWaitMs: Math.max(...stillMs, ...waits.map(({ longestMs }) => longestMs)),
      busyShare: performance.eventLoopUtilization(loopAtStart).utilization,
    };
  },

  async hold(count) {
    const startMs = performance.now();
    const client = clients[0] ?? (await open());
    const taking = Array.from({ length: count }, (_, lock) => take(client, `held ${lock}`));
    await Promise.all(taking);
    return performance.now() - startMs;
  },

  async seek({ name, locks, apartMs }) {
    for (let lock = 0; lock < locks; lock += 1) {
      void seek(name, lock);
      await sleep(apartMs);
    }
  },
};

/** Retries, because requests can time out on a busy machine. */
async function take(client: Client, name: string): Promise<() => Promise<unknown>> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await client.take(name, () => undefined);
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
      await sleep(RETRY_MS);
    }
  }
}

/** Tries until it has the lock, with a new client after each failure. */
async function seek(name: string, lock: number): Promise<void> {
  for (;;) {
    let client: Client | undefined;
    try {
      client = await open();
      await client.take(`${name} ${lock}`, () => tell({ lock, what: 'lost', atMs: Date.now() }));
      return tell({ lock, what: 'held', atMs: Date.now() });
    } catch {
      client?.close();
      await sleep(RETRY_MS);
    }
  }
}

function tell(message: CommandResult | LockEvent): void {
  process.send?.(message);
}

process.on('message', async ([command, argument]: [keyof Commands, never]) => {
  tell({ result: (await commands[command](argument)) ?? null });
});
process.on('disconnect', () => process.exit());
