import type { Attributes } from '../../../lib/table/attribute.ts';
import type { Engine } from '../../../lib/table/engine.ts';

/** A request that has taken effect. */
export interface Arrival {
  readonly operation: keyof Engine;
  /** Key of its first item. `undefined` for a query. */
  readonly key?: Attributes | undefined;
  readonly outcome: string;
  /** Item in the response. */
  readonly item?: Attributes | undefined;
}

/** Reports every request at the moment when it takes effect, so in their true order. */
export function traced(inner: Engine, onArrival: (arrival: Arrival) => void): Engine {
  const trace = async <Result extends { readonly kind: string }>(
    operation: keyof Engine,
    key: Attributes | undefined,
    response: Promise<Result>,
  ): Promise<Result> => {
    const result = await response;
    const item = 'item' in result ? (result.item as Attributes | undefined) : undefined;
    onArrival({ operation, key, outcome: result.kind, item });
    return result;
  };
  return {
    get: (request) => trace('get', request.key, inner.get(request)),
    batchGet: (request) => trace('batchGet', request.keys[0], inner.batchGet(request)),
    query: (request) => trace('query', undefined, inner.query(request)),
    write: (statement) => trace('write', keyOf(statement), inner.write(statement)),
    transactWrite: (statements, options) =>
      trace(
        'transactWrite',
        statements[0] && keyOf(statements[0]),
        inner.transactWrite(statements, options),
      ),
    transactGet: (items) => trace('transactGet', items[0]?.key, inner.transactGet(items)),
  };
}

function keyOf(statement: Parameters<Engine['transactWrite']>[0][number]): Attributes {
  return statement.kind === 'put' ? statement.item : statement.key;
}
