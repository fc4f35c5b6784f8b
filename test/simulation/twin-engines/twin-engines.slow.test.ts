import { describe, expect, test } from 'vitest';
import { createTable } from '../../../lib/core/table/dynamo/create-table.ts';
import type { LocalClientConfig } from '../../../lib/local/local-table.ts';
import { createTables } from '../../../lib/local/stack/tables.ts';
import { MemoryEngine } from '../../../lib/testing/emulator/engine.ts';
import { SeededRandom } from '../../../lib/testing/seeded-random.ts';
import { VirtualClock } from '../../../lib/testing/virtual-clock.ts';
import { ENGINES, useEngine } from '../../integration/conformance/engines.ts';
import { WORKLOAD_NAMES, WORKLOADS } from '../simulator/catalogue.ts';
import { runSeed } from '../simulator/run.ts';
import type { WorkloadFactory } from '../simulator/workload.ts';
import { twinEngine } from './twin-engine.ts';

const OPERATIONS = 50;
const TIME_LIMIT_MS = 120_000;

/**
 * Transactions conflict on their simulated tables. `proof:transactions` runs them on real ones.
 * `few-sockets` includes them, and has no requests of its own.
 */
const TWIN_WORKLOADS = WORKLOAD_NAMES.filter(
  (name) => name !== 'transactions' && name !== 'few-sockets',
);

/** One engine is enough, because the conformance suite compares all of them. */
const SEAM_ENGINES = ENGINES.filter(({ name }) => name === 'dynoxide');

/**
 * Runs seeds through the SDK on a real engine, with the same faults. All checks must pass, and the
 * engine must respond to each request as the memory engine does.
 */
describe.each(SEAM_ENGINES)('simulation through the SDK on $name', (server) => {
  const running = useEngine(server);

  test.for(TWIN_WORKLOADS)(
    'runs workload %s with the same responses as in memory',
    { timeout: TIME_LIMIT_MS },
    async (name, context) => {
      if (server.unavailable !== undefined) context.skip(server.unavailable);
      const { client = {}, open } = running();
      const engine = open();
      const differences: string[] = [];
      const onDifference = (words: string) => differences.push(words);
      const workload: WorkloadFactory = WORKLOADS[name];
      const ownTables = workload(new SeededRandom(1)).tables as
        | Record<string, string[]>
        | undefined;
      await createTable(client, name);
      await createTables(client as LocalClientConfig, ownTables ?? {});
      const { failure, operations } = await runSeed({
        seed: 1,
        operations: OPERATIONS,
        workload,
        besides: (memory, clock) =>
          twinEngine(memory, engine, { clock, table: name, ownTables, onDifference }),
      });
      expect(failure).toBeUndefined();
      expect(differences).toEqual([]);
      expect(operations).toBeGreaterThan(OPERATIONS);
    },
  );
});

test('control: a different response of the second engine is detected', async () => {
  const clock = new VirtualClock();
  const [memory, other] = [new MemoryEngine({ clock }), new MemoryEngine({ clock })];
  const key = { pk: { S: 'a' }, sk: { S: 'b' } };
  other.tables.write({ kind: 'put', table: 'memory', item: key });
  const differences: string[] = [];
  const onDifference = (words: string) => differences.push(words);
  const twin = twinEngine(memory, other, { clock, table: 'memory', onDifference });
  await twin.get({ table: 'memory', key, consistent: true });
  expect(differences).toEqual([expect.stringContaining('instead of {"kind":"missing"}')]);
});
