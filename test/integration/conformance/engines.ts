import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll } from 'vitest';
import { createTable } from '../../../lib/core/table/dynamo/create-table.ts';
import { DynamoEngine } from '../../../lib/core/table/dynamo/engine.ts';
import type { Engine as TableEngine } from '../../../lib/core/table/engine.ts';
import type { RequestObserver } from '../../../lib/core/table/request-observer.ts';
import { startLocalTable } from '../../../lib/local/index.ts';
import { MemoryEngine } from '../../../lib/testing/emulator/engine.ts';
import { startServer } from '../../support/system/servers.ts';

export type EngineName = 'memory' | 'embedded table' | 'dynoxide';

/** A database that the code under test can use. */
export interface Engine {
  readonly name: EngineName;
  /** Reason why it can't run on this machine, `undefined` if it can. */
  readonly unavailable: string | undefined;
  readonly start: () => Promise<RunningEngine>;
}

export interface RunningEngine {
  /** Settings for the SDK's clients, `undefined` for the memory engine. */
  readonly client: DynamoDBClientConfig | undefined;
  /** Opens new connections for the library, which are closed with the engine. */
  open(onRequest?: RequestObserver): TableEngine;
  stop(): Promise<void>;
}

export const TABLE = 'conformance';
const ROOT = join(import.meta.dirname, '../../..');

const memory: Engine = {
  name: 'memory',
  unavailable: undefined,
  async start() {
    const observers = new Set<RequestObserver>();
    const onRequest: RequestObserver = (request) => {
      for (const observe of observers) observe(request);
    };
    const tables = { [TABLE]: ['pk', 'sk'] } as const;
    const engine = new MemoryEngine({ tables, onRequest });
    return {
      client: undefined,
      open(onRequest) {
        if (onRequest !== undefined) observers.add(onRequest);
        return engine;
      },
      stop: async () => {},
    };
  },
};

const embedded: Engine = {
  name: 'embedded table',
  unavailable: undefined,
  async start() {
    const { endpoint, stop } = await startLocalTable();
    return onWire(Number(new URL(endpoint).port), stop);
  },
};

const DYNOXIDE_PACKAGE = `@dynoxide/${process.platform}-${process.arch}`;
const DYNOXIDE = join(ROOT, 'node_modules', DYNOXIDE_PACKAGE, 'dynoxide');

const dynoxide: Engine = {
  name: 'dynoxide',
  unavailable: existsSync(DYNOXIDE) ? undefined : `${DYNOXIDE_PACKAGE} is not installed`,
  async start() {
    const server = await startServer(DYNOXIDE, (port) => ['--port', `${port}`]);
    return onWire(server.port, server.stop);
  },
};

export const ENGINES: readonly Engine[] = [memory, embedded, dynoxide];

async function onWire(port: number, stopServer: () => Promise<void>): Promise<RunningEngine> {
  const client: DynamoDBClientConfig = {
    endpoint: `http://127.0.0.1:${port}`,
    region: 'us-east-1',
    credentials: { accessKeyId: 'conformance', secretAccessKey: 'conformance' },
  };
  const opened: DynamoEngine[] = [];
  await createTable(client, TABLE);
  return {
    client,
    open(onRequest) {
      const engine = new DynamoEngine({ client, onRequest });
      opened.push(engine);
      return engine;
    },
    async stop() {
      for (const engine of opened) engine.close();
      await stopServer();
    },
  };
}

/** Runs an engine during the enclosing suite. Does nothing if it is unavailable. */
export function useEngine(engine: Engine): () => RunningEngine {
  let running: RunningEngine | undefined;
  beforeAll(async () => {
    if (engine.unavailable === undefined) running = await engine.start();
  });
  afterAll(async () => {
    await running?.stop();
  });
  return () => {
    if (running === undefined) throw new Error(`${engine.name} is not running`);
    return running;
  };
}

let rows = 0;

/** Key of a row that no other test uses. */
export function freshKey(): { readonly pk: string; readonly sk: string } {
  rows += 1;
  return { pk: `conformance#row#${process.pid}-${rows}`, sk: 'row' };
}
