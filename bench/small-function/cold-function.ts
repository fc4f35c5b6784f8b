import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { resolve } from 'node:path';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';
import { Holdfast } from '../../lib/api/holdfast.ts';
import { limitToShare } from '../../test/integration/runtime-client/processor-share.ts';
import {
  createCertificate,
  variablesFor,
} from '../../test/integration/runtime-client/tls-table.ts';
import { TABLE, WIRE_ENGINES, type WireEngine, withEngine } from '../common/engines.ts';
import type { Batch, BatchResult } from './batch.ts';

const FUNCTION_TIMEOUT_MS = 60_000;

export interface Invocation extends BatchResult {
  readonly wallMs: number;
  readonly processorMs: number;
}

/** Invokes a bundle in a new process with a share of a core, on a new table behind TLS. */
export function invokeCold(bundle: string, event: Batch, share: number): Promise<Invocation> {
  return withEngine(WIRE_ENGINES[0] as WireEngine, async ({ port, client }) => {
    await using creator = new Holdfast({ table: 'items', clientConfig: client });
    await creator.createTable();
    const { key, cert } = createCertificate(resolve('.build/bench'));
    // Only pass the bytes on. Parsing them would delay the timer that limits the function's share.
    const options = { key: readFileSync(key), cert: readFileSync(cert), noDelay: true };
    const front = createServer(options, (socket) => {
      const engine = connect({ port, host: '127.0.0.1', noDelay: true });
      pipeline(socket, engine, socket, () => undefined);
    });
    await once(front.listen(0, '127.0.0.1'), 'listening');
    const env = {
      ...variablesFor((front.address() as AddressInfo).port, cert),
      HOLDFAST_TABLE: TABLE,
      AWS_LAMBDA_FUNCTION_NAME: 'batch',
      NODE_NO_WARNINGS: '1',
    };
    const child = fork('bench/small-function/runtime.cjs', [bundle], { env });
    try {
      await nextMessage(child);
      limitToShare(child, share);
      child.send({ event, timeoutMs: FUNCTION_TIMEOUT_MS });
      return (await nextMessage(child)) as Invocation;
    } finally {
      child.kill('SIGKILL');
      front.close();
    }
  });
}

function nextMessage(child: ChildProcess): Promise<unknown> {
  return new Promise((resolve, reject) => {
    child.once('message', resolve);
    child.once('exit', (code) => reject(new Error(`the function exited with ${code}`)));
  });
}
