import { sleep } from '../../../../lib/core/util/clock.ts';
import type {
  HttpRequest,
  HttpResult,
  RespondOptions,
} from '../../../../lib/integrations/http/index.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import type { Library } from '../../../mutation/load.ts';
import * as surface from '../../../mutation/surface.ts';

export const WAYS = ['respondOnce', 'respondInTransaction'] as const;
export type Way = (typeof WAYS)[number];
export const TABLES = { shop: ['id'] } as const;

/** Gets a transaction only from `respondInTransaction`. */
export type Work = (tx: Transaction) => Promise<HttpResult> | HttpResult;

/** Creates a table in virtual time, and servers that answer in one way. */
export function setUp(way: Way, library: Library = surface) {
  const table = new library.VirtualTable({ tables: TABLES });
  const start = (label: string) => {
    const process = table.process(label);
    const shop = library.transactions(process.holdfast, { tables: TABLES });
    const respond = <Given extends HttpRequest>(
      request: Given,
      work: Work,
      given?: Partial<RespondOptions>,
    ) => {
      const options = { caller: 'ada', ...given };
      return way === 'respondOnce'
        ? library.respondOnce(process.holdfast, request, (hold) => work(hold as never), options)
        : library.respondInTransaction(shop, request, work, options);
    };
    const send: typeof respond = (...given) => table.clock.run(respond(...given));
    return { ...process, shop, respond, send };
  };
  const api = start('api');
  const wait = (ms: number) => sleep(api.clock, ms);
  return { table, clock: table.clock, start, api, send: api.send, wait };
}

/** Builds the smallest event with payload 2.0. */
export function post(key: string | undefined, body: unknown = '{}') {
  const requestContext = { http: { method: 'POST' } };
  return { rawPath: '/pay', headers: { 'idempotency-key': key }, body, requestContext };
}

export function postRequest(key: string, body?: RequestInit['body'], path = '/pay'): Request {
  const init = { method: 'POST', headers: { 'Idempotency-Key': key }, body: body ?? null };
  return new Request(`http://127.0.0.1${path}`, init);
}

/** Creates work that answers with the number of its run. */
export function counting(statusCode = 201): () => HttpResult {
  let runs = 0;
  return () => ({ statusCode, body: `run ${++runs}` });
}

export function mustNotRun(): never {
  throw new Error('the work has run');
}
