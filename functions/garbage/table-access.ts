import type { Runtime } from '../../lib/runtime/runtime.ts';
import type { DynamoConnection } from '../../lib/table/dynamo/connection.ts';
import type { WriteResult, WriteStatement } from '../../lib/table/engine.ts';
import type { RetriedWrite, World } from './sweep.ts';
import { scanOf } from './table-scan.ts';

/** Gives the sweep an instance's table, with the timeouts and retries of the instance's client. */
export function worldOf(runtime: Runtime): World {
  const { client } = runtime;
  const { table, clock } = client;
  const scan = scanOf(table, runtime.connection as DynamoConnection);
  return { table, clock, scan, engine: { write: (statement) => write(runtime, statement) } };
}

/** Repeats a write until the table responds. Returns the last failure if the retries give up. */
async function write(runtime: Runtime, statement: WriteStatement): Promise<RetriedWrite> {
  const { client } = runtime;
  const retries = runtime.retrying(`table '${client.table}'`).loop();
  let isInDoubt = false;
  while (true) {
    const result = await client.request<WriteResult>(
      (signal) => client.engine.write(statement, { signal }),
      (failure) => ({ kind: 'unknown', failure }),
    );
    if (!('failure' in result)) return { ...result, isInDoubt };
    isInDoubt ||= result.kind === 'unknown';
    // A throttled deletion waits for the next run, because the application needs the capacity.
    if (statement.kind === 'delete' && result.failure.reason === 'throttled') return result;
    const mayRetry = await retries.backOff(result.failure);
    if (!mayRetry || runtime.scope.stopping.aborted) return result;
  }
}
