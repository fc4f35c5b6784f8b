import type { QueryResult } from '../../../lib/core/table/engine.ts';
import { type Clock, sleep } from '../../../lib/core/util/clock.ts';
import type { EngineCall, Interceptor } from '../../../lib/testing/index.ts';

/** The sort key of the row that a query reads first. */
export type FirstRow = 'hold#once' | 'result';

/** True for the query with which `once` reads the rows of a key. */
export function isQueryOfOnce({ operation, request }: EngineCall): boolean {
  return operation === 'query' && JSON.stringify(request.values).includes('#once#');
}

/**
 * Reads the two rows of a key of `once` at different moments. DynamoDB promises that each item of a
 * consistent query is current, but neither one moment nor an order for all of them.
 *
 * @param choose returns the row to read first, or `undefined` to read both at once
 */
export function tearQueries(
  clock: Clock,
  choose: () => FirstRow | undefined,
  apartMs = 35,
): Interceptor {
  return async (call, next) => {
    const first = isQueryOfOnce(call) ? choose() : undefined;
    if (first === undefined) return next();
    const earlier = (await next()) as QueryResult;
    await sleep(clock, apartMs);
    const later = (await next()) as QueryResult;
    if (earlier.kind === 'failed') return earlier;
    if (later.kind === 'failed') return later;
    const isFirst = ({ sk }: Record<string, unknown>) => Object(sk).S === first;
    const items = [...earlier.items.filter(isFirst), ...later.items.filter((it) => !isFirst(it))];
    return { ...earlier, items: first === 'result' ? items.reverse() : items };
  };
}
