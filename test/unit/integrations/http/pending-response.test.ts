/** What a request's middleware and the runs of its work leave on the response of Hono or Express. */
import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { Hono } from 'hono';
import { cors } from 'hono/cors';
import { describe, expect, test } from 'vitest';
import { pairsOf } from '../../../../lib/integrations/http/headers.ts';
import type { HttpResult } from '../../../../lib/integrations/http/index.ts';
import type { Transaction } from '../../../../lib/transaction/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import type { Library } from '../../../mutation/load.ts';
import { mustNotRun, postRequest, setUp, WAYS } from './set-up.ts';

type Server = ReturnType<typeof setUp>['api'];
type SetHeader = (name: string, value: string) => void;
type Work = (tx: Transaction, set: SetHeader) => Promise<HttpResult> | HttpResult;
/** Serves a request whose middleware sets an id and a cookie. An error becomes a 409. */
type Serve = (server: Server, id: string, work: Work, body?: string) => Promise<Response>;

const RED = { id: 'red' };

function runMiddleware(id: string, set: SetHeader): void {
  set('x-request-id', id);
  set('set-cookie', `session=${id}`);
  set('cache-control', 'no-store');
}

const inHono =
  (hasCors: boolean): Serve =>
  async (server, id, work, body = '') => {
    const app = new Hono().onError((_, c) => c.text('refused', 409));
    // With this middleware, Hono keeps its headers in another place.
    if (hasCors) app.use(cors());
    app.post('/pay', (c) => {
      const set: SetHeader = (name, value) =>
        c.header(name, value, { append: name === 'set-cookie' });
      runMiddleware(id, set);
      return server.respond(c, async (tx) => {
        const result = await work(tx, set);
        return result instanceof Response ? result : c.text('done', result.statusCode as 201);
      });
    });
    return app.request(postRequest('k', body));
  };

const inExpress: Serve = async (server, id, work, body = '') => {
  const res = new ServerResponse(new IncomingMessage(new Socket()));
  const set: SetHeader = (name, value) =>
    name === 'set-cookie' ? res.appendHeader(name, value) : res.setHeader(name, value);
  runMiddleware(id, set);
  const req = {
    method: 'POST',
    originalUrl: '/pay',
    headers: { 'idempotency-key': 'k' },
    body,
    res,
  };
  const { statusCode, headers } = await server
    .respond(req, (tx) => work(tx, set))
    .catch(() => ({ statusCode: 409, headers: {} }));
  res.setHeaders(new Map(Object.entries(headers)));
  return new Response(null, { status: statusCode, headers: pairsOf(res.getHeaders()) });
};

function summarize({ status, headers }: Response): string {
  const values = ['x-request-id', 'cache-control', 'location'].flatMap(
    (name) => headers.get(name) ?? [],
  );
  return [status, ...values, ...headers.getSetCookie()].join(' ');
}

function create(set: SetHeader): HttpResult {
  set('set-cookie', 'owner=red');
  set('location', '/red');
  set('cache-control', 'private');
  return { statusCode: 201 };
}

describe.each([
  ['Hono', inHono(false)],
  ['Hono with cors()', inHono(true)],
  ['Express', inExpress],
])('in %s,', (_, serve) => {
  function open(library?: Library) {
    const { clock, api, start } = setUp('respondInTransaction', library);
    const send = async (work: Work) => summarize(await clock.run(serve(api, 'one', work)));
    return { send, api, rival: start('rival') };
  }

  test.each(WAYS)(
    "each answer of %s has the work's headers, and those of its own middleware",
    async (way) => {
      const { clock, api } = setUp(way);
      const send = async (id: string, work: Work, body?: string) =>
        summarize(await clock.run(serve(api, id, work, body)));
      expect(await send('one', (_tx, set) => create(set))).toBe(
        '201 one private /red session=one owner=red',
      );
      expect(await send('two', mustNotRun)).toBe('201 two private /red session=two');
      expect(await send('three', mustNotRun, 'other')).toBe('422 three no-store session=three');
    },
  );

  guarantee(
    'a discarded run leaves nothing in the response',
    {
      without: { 'http-discarded-run-stays': 'afterRace', 'http-failed-run-stays': 'afterRefusal' },
    },
    async (library) => {
      const raced = open(library);
      const afterRace = await raced.send(async (tx, set) => {
        if (await tx.get('shop', RED)) return { statusCode: 409 };
        await raced.rival.shop.transact((other) => other.put('shop', RED), { key: 'rival/1' });
        tx.put('shop', RED);
        return create(set);
      });
      const afterRefusal = await open(library).send((tx, set) => {
        tx.update('shop', RED, { set: { owner: 'ada' }, mustExist: true });
        return create(set);
      });
      const afterThrow = await open(library).send((_tx, set) => {
        create(set);
        throw new Error('the second name is taken');
      });
      const refused = '409 one no-store session=one';
      return {
        afterRace: afterRace === refused,
        afterRefusal: afterRefusal === refused,
        afterThrow: afterThrow === refused,
      };
    },
  );

  test('a copy that loses to another gets no cookie of its own run', async () => {
    const { send, rival } = open();
    const summary = await send(async (_tx, set) => {
      await serve(rival, 'two', () => ({ statusCode: 202 }));
      return create(set);
    });
    expect(summary).toBe('202 one no-store session=one');
  });

  test('a Retry-After that the work sets on the framework lets the retry run', async () => {
    const { send } = open();
    await send((_tx, set) => {
      set('retry-after', '1');
      return new Response(null, { status: 413 });
    });
    expect(await send(() => ({ statusCode: 201 }))).toMatch(/^201/);
  });
});

guarantee(
  "a replay in Hono has nothing of the first request's middleware",
  { without: 'http-stores-middleware-headers' },
  async (library) => {
    const { clock, api } = setUp('respondOnce', library);
    await clock.run(inHono(true)(api, 'one', () => ({ statusCode: 201 })));
    return !summarize(await clock.run(inHono(true)(api, 'two', mustNotRun))).includes('one');
  },
);
