import { yieldToEventLoop } from '../../core/util/event-loop.ts';
import type { Database, Dynalite, Write } from './dynalite.ts';
import type { OperationOutcome } from './items.ts';
import type { ParsedRequest } from './request.ts';

/** Runs a `CreateTable`, `UpdateTable` or `DeleteTable`, and collects the table's descriptions. */
export async function changeTable(
  dynalite: Dynalite,
  request: ParsedRequest,
): Promise<OperationOutcome> {
  const writes: Write[] = [];
  const tableDb: Database = {
    ...dynalite.store.tableDb,
    // Requests are served one at a time, so no lock is needed.
    lock: (_, run) => run((done) => done),
    put: (name, value, done) => {
      writes.push({ type: 'put', key: `table~${name}`, value });
      done(null);
    },
    del: (name, done) => {
      writes.push({ type: 'del', key: `table~${name}` });
      done(null);
    },
  };
  const output = await dynalite.run(request.operation, request.input, tableDb);
  // dynalite responds before the change is complete, and writes the final state a moment later.
  while (writes.length < 2) await yieldToEventLoop();
  return { drafts: [{ writes, items: new Map() }], output };
}
