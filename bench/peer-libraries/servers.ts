import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort, type ServerProcess, startServer } from '../../test/support/system/servers.ts';
import { TcpProxy } from '../../test/support/system/tcp-proxy.ts';
import { createPlainTable } from '../../test/support/tables/create-plain-table.ts';
import { WIRE_ENGINES } from '../common/engines.ts';
import type { PreciseTimer } from '../common/precise-timer.ts';

export type ServerName = 'DynamoDB' | 'Redis' | 'etcd' | 'ZooKeeper';

interface ServerKind {
  /** File that exists if the server is installed. */
  readonly program?: string;
  /** Debian package of the server. */
  readonly package?: string;
  /** Starts the server with its data in `folder`. */
  start(folder: string): Promise<ServerProcess>;
  /** Matches once in each request of a client. */
  readonly request?: RegExp;
  /** Asks the server for its number of requests, if that can't be counted in the traffic. */
  count?(port: number): Promise<number>;
}

export const SERVERS: Readonly<Record<ServerName, ServerKind>> = {
  DynamoDB: {
    async start() {
      const [engine] = WIRE_ENGINES;
      if (engine === undefined) throw new Error('expected an engine');
      const running = await engine.start();
      // The tables of `dynamodb-lock-client` and `@deliveryhero/dynamodb-lock`.
      await createPlainTable(running.client, 'locks');
      await createPlainTable(running.client, 'LockTable', ['lockId', 'lockGroup']);
      return running;
    },
    request: /POST \/ HTTP/g,
  },
  Redis: {
    program: '/usr/bin/redis-server',
    package: 'redis-server',
    start: (folder) =>
      startServer('redis-server', (port) => [
        ...['--port', `${port}`, '--bind', '127.0.0.1'],
        ...['--save', '', '--dir', folder],
      ]),
    request: /\*\d+\r\n\$/g,
  },
  etcd: {
    program: '/usr/bin/etcd',
    package: 'etcd-server',
    async start(folder) {
      const peers = `http://127.0.0.1:${await freePort()}`;
      return startServer('etcd', (port) => {
        const clients = `http://127.0.0.1:${port}`;
        return [
          ...['--data-dir', join(folder, 'etcd'), '--log-level', 'error'],
          ...['--listen-client-urls', clients, '--advertise-client-urls', clients],
          ...['--listen-peer-urls', peers, '--initial-advertise-peer-urls', peers],
          ...['--initial-cluster', `default=${peers}`],
        ];
      });
    },
    async count(port) {
      const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
      const messages = metrics.matchAll(/^grpc_server_msg_received_total\{.*\} (\S+)$/gm);
      return [...messages].reduce((total, [, number]) => total + Number(number), 0);
    },
  },
  ZooKeeper: {
    program: '/usr/share/java/zookeeper.jar',
    package: 'zookeeper',
    async start(folder) {
      const options = ['admin.enableServer=false', 'skipACL=yes'];
      const main = 'org.apache.zookeeper.server.ZooKeeperServerMain';
      const server = await startServer('java', (port) => [
        ...options.map((option) => `-Dzookeeper.${option}`),
        ...['-cp', '/usr/share/java/zookeeper.jar', main, `${port}`, join(folder, 'zookeeper')],
      ]);
      // ZooKeeper accepts connections before it can serve them.
      while (!(await statusOf(server.port)).includes('Mode:')) await sleep(100);
      return server;
    },
    async count(port) {
      const [, received] = /^Received: (\d+)$/m.exec(await statusOf(port)) ?? [];
      return Number(received);
    },
  },
};

export function isMissing({ program }: ServerKind): boolean {
  return program !== undefined && !existsSync(program);
}

/** Returns an empty text while the server is not ready. */
async function statusOf(port: number): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.setTimeout(1_000, () => socket.destroy());
  socket.write('srvr');
  return text(socket).catch(() => '');
}

/** Connection of one client process to a server. */
export interface Way {
  readonly proxy: TcpProxy;
  /** Number of requests so far. */
  count(): Promise<number>;
}

/** Starts the servers that are installed on this machine. */
export class Servers {
  /** Servers that were asked for, and are not installed. */
  readonly missing: ServerName[] = [];
  readonly #running = new Map<ServerName, ServerProcess>();
  /** In memory if possible, so that the disk doesn't affect the figures. */
  readonly #folder = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'peers-'));

  async start(names: ReadonlySet<ServerName>): Promise<void> {
    await Promise.all(
      [...names].map(async (name) => {
        if (isMissing(SERVERS[name])) this.missing.push(name);
        else this.#running.set(name, await SERVERS[name].start(this.#folder));
      }),
    );
  }

  has(name: ServerName): boolean {
    return this.#running.has(name);
  }

  async wayTo(name: ServerName, roundTripMs: number, timer: PreciseTimer): Promise<Way> {
    const { port } = this.#running.get(name) ?? { port: 0 };
    const { request, count } = SERVERS[name];
    let sent = 0;
    const onSent = (bytes: Buffer) => {
      if (request !== undefined) sent += bytes.toString('latin1').match(request)?.length ?? 0;
    };
    const proxy = await TcpProxy.start(port, { wait: (ms) => timer.wait(ms), onSent });
    proxy.delay(roundTripMs / 2);
    return { proxy, count: async () => (count === undefined ? sent : count(port)) };
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#running.values()].map((server) => server.stop()));
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
