import type { Engine, ItemAddress } from '../../../lib/table/engine.ts';
import type { VirtualClock } from '../../../lib/testing/virtual-clock.ts';
import { comparable } from '../../../tools/admin/verify/agreement.ts';

type Addressed = Pick<ItemAddress, 'table'>;

interface Twin {
  readonly clock: VirtualClock;
  /** Name of the table in the real engine. */
  readonly table: string;
  readonly onDifference: (words: string) => void;
}

/**
 * Sends each simulated request to the memory engine and to a real engine, and reports differences
 * between their responses. The simulation uses those of the memory engine. Virtual time stands
 * still during requests.
 */
export function twinEngine(
  memory: Engine,
  real: Engine,
  { clock, table, onDifference }: Twin,
): Engine {
  type Moved = <Request extends Addressed>(request: Request) => Request;
  const compare = async <Result extends object>(
    ask: (engine: Engine, there: Moved) => Promise<Result>,
  ): Promise<Result> => {
    const expected = ask(memory, (request) => request);
    const actual = await clock.standStill(() => ask(real, (request) => ({ ...request, table })));
    const [one, other] = [textOf(await expected), textOf(actual)];
    if (one !== other) onDifference(`${other} instead of ${one}`);
    return expected;
  };
  return {
    get: (request) => compare((engine, there) => engine.get(there(request))),
    batchGet: (request) => compare((engine, there) => engine.batchGet(there(request))),
    query: (request) => compare((engine, there) => engine.query(there(request))),
    write: (statement) => compare((engine, there) => engine.write(there(statement))),
    transactWrite: (statements, options) =>
      compare((engine, there) => engine.transactWrite(statements.map(there), options)),
    transactGet: (items) => compare((engine, there) => engine.transactGet(items.map(there))),
  };
}

function textOf(result: object): string {
  // Cloning turns each Buffer into a Uint8Array. With the same bytes, their JSON would differ.
  return comparable(structuredClone(result));
}
