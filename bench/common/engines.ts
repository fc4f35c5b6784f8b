import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';
import { PARTITION_KEY, SORT_KEY } from '../../lib/core/table/schema.ts';
import { startServer } from '../../test/support/system/servers.ts';
import { createPlainTable } from '../../test/support/tables/create-plain-table.ts';

export const TABLE = 'bench';
/** Tables for a `MemoryEngine`. */
export const TABLES = { [TABLE]: [PARTITION_KEY, SORT_KEY] } as const;

export interface WireEngine {
  readonly name: 'dynoxide' | 'dynalite';
  readonly start: () => Promise<RunningWireEngine>;
}

/** An engine that runs in its own process. */
export interface RunningWireEngine {
  readonly port: number;
  readonly client: DynamoDBClientConfig & { readonly credentials: Credentials };
  stop(): Promise<void>;
}

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

/** npm runs the benchmarks from the root of the repository. */
const MODULES = join(process.cwd(), 'node_modules');
export const DYNOXIDE = join(MODULES, `@dynoxide/${process.platform}-${process.arch}/dynoxide`);
const DYNALITE = join(MODULES, 'dynalite/cli.js');

const dynoxide: WireEngine = {
  name: 'dynoxide',
  start: () => started(DYNOXIDE, []),
};

const dynalite: WireEngine = {
  name: 'dynalite',
  start: () => started(process.execPath, [DYNALITE, '--createTableMs', '0']),
};

/** Engines that are installed on this machine. */
export const WIRE_ENGINES: readonly WireEngine[] = existsSync(DYNOXIDE)
  ? [dynoxide, dynalite]
  : [dynalite];

async function started(command: string, options: readonly string[]): Promise<RunningWireEngine> {
  const server = await startServer(command, (port) => [...options, '--port', `${port}`]);
  const client = {
    endpoint: `http://127.0.0.1:${server.port}`,
    region: 'us-east-1',
    credentials: { accessKeyId: 'bench', secretAccessKey: 'bench' },
  };
  // With a stream, dynoxide slows down with every write, to a third of its speed after ten
  // thousand, and would dominate the measurement.
  await createPlainTable(client, TABLE, [PARTITION_KEY, SORT_KEY]);
  return { port: server.port, client, stop: server.stop };
}

/** Runs `work` with an engine, and stops the engine afterwards. */
export async function withEngine<Result>(
  engine: WireEngine,
  work: (running: RunningWireEngine) => Promise<Result>,
): Promise<Result> {
  const running = await engine.start();
  try {
    return await work(running);
  } finally {
    await running.stop();
  }
}
