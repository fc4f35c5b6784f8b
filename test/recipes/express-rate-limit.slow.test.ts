import { AsyncLocalStorage } from 'node:async_hooks';
import { EventEmitter, once } from 'node:events';
import type { AddressInfo } from 'node:net';
import express, { type Request, type Response } from 'express';
import type { Options, RateLimitRequestHandler } from 'express-rate-limit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Holdfast } from '../../lib/index.ts';
import { MemoryEngine } from '../../lib/testing/index.ts';
import { Stage } from '../support/stage/stage.ts';
import { findRecipe } from './load.ts';
import { promise, QUIET } from './promise.ts';

type Create = (
  holdfast: Holdfast,
  name: string,
  options: Partial<Options>,
) => RateLimitRequestHandler;
const names = ['sharedLimiter'];
const storage = new AsyncLocalStorage();
const sharedLimiter = findRecipe<Create>(names)({ request: storage });
const WINDOW_MS = 900_000;

/** The status of the requests that count, and of those that don't, which includes denied ones. */
const MODES = [
  { option: 'skipSuccessfulRequests', counted: 401, skipped: 302 },
  { option: 'skipFailedRequests', counted: 200, skipped: 429 },
];

for (const { option, counted, skipped } of MODES) {
  promise<Create>(
    `with ${option}, all servers together count no more requests than the limit allows`,
    {
      names,
      controls: [
        { find: 'hasUnit: allowed', replace: 'hasUnit: true', violation: 'limit exceeded' },
      ],
    },
    async (world, recipe) => {
      let count = 0;
      const send = world.services<number, void>(({ holdfast, sleep }) => {
        const limiter = recipe({ request: storage, console: QUIET })(holdfast, 'logins', {
          ...{ limit: 5, windowMs: WINDOW_MS, [option]: true },
          ...{ keyGenerator: () => 'client', legacyHeaders: false, validate: false },
          handler: (_, response) => response.emit('respond', skipped),
        });
        // Sockets know no virtual time, so the middleware gets only what it uses of a response.
        return (status) =>
          new Promise((resolve, reject) => {
            const response = new EventEmitter().on('respond', (statusCode: number) => {
              Object.assign(response, { statusCode, writableEnded: true }).emit('finish');
              response.emit('close');
              resolve();
            });
            void limiter({} as Request, response as Response, async (error) => {
              if (error !== undefined) return reject(error);
              if (status === counted) count += 1;
              world.check(count <= 5 + (5 * world.nowMs) / WINDOW_MS, 'limit exceeded');
              await sleep(world.random.between(0, 2_000));
              response.emit('respond', status);
            });
          });
      });
      await world.callers(20, 30_000, (index) =>
        world.deliver(() => send(index % 4 === 0 ? skipped : counted)),
      );
    },
  );
}

/** Starts a server that responds with the status in the path. */
async function serve(
  engine: MemoryEngine,
  options: Partial<Options>,
  ...further: Partial<Options>[]
) {
  // The engine needs no timer, so a refund ends before the next request comes through its socket.
  const holdfast = new Holdfast({ engine });
  const logger = { error: vi.fn(), warn: vi.fn() };
  const limiter = sharedLimiter(holdfast, 'logins', {
    ...{ limit: 3, windowMs: WINDOW_MS, logger },
    ...options,
  });
  const others = further.map((each, index) => sharedLimiter(holdfast, `other ${index}`, each));
  const server = express()
    .use(limiter, ...others)
    .get('/:status', ({ params }, response) => response.sendStatus(Number(params.status)))
    .listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const request = async (status: number) => {
    const response = await fetch(
      `http://127.0.0.1:${(server.address() as AddressInfo).port}/${status}`,
    );
    await response.text();
    return response;
  };
  return { request, limiter, errors: logger.error };
}

test('two servers with the store count only failed requests, and count them together', async () => {
  const engine = new MemoryEngine();
  const one = await serve(engine, { skipSuccessfulRequests: true });
  const other = await serve(engine, { skipSuccessfulRequests: true });
  for (const status of [200, 200, 200, 200, 401, 200, 401, 200]) {
    expect((await one.request(status)).status).toBe(status);
  }
  const last = await other.request(401);
  expect([last.status, last.headers.get('x-ratelimit-remaining')]).toEqual([401, '0']);
  const denied = await one.request(200);
  expect(denied.status).toBe(429);
  // The next unit comes after a third of the window.
  expect(Number(denied.headers.get('retry-after'))).toBeCloseTo(300, -2);
  await one.limiter.resetKey('127.0.0.1');
  expect((await one.request(200)).status).toBe(200);
  expect(one.errors).not.toHaveBeenCalled();
});

test.each([7, '', 'x'.repeat(2_000)])('an odd key is limited too (%#)', async (key) => {
  const options = { keyGenerator: () => key as string, passOnStoreError: true };
  const { request } = await serve(new MemoryEngine(), options);
  const statuses = [];
  while (statuses.length < 4) statuses.push((await request(200)).status);
  expect(statuses).toEqual([200, 200, 200, 429]);
});

test('skipFailedRequests gives back failed requests, and no denied ones', async () => {
  const { request } = await serve(new MemoryEngine(), { skipFailedRequests: true });
  const statuses = [];
  for (const status of [500, 500, 500, 500, 200, 200, 200, 200, 200, 200]) {
    statuses.push((await request(status)).status);
  }
  expect(statuses).toEqual([500, 500, 500, 500, 200, 200, 200, 429, 429, 429]);
});

test('of two middlewares in a row, each gives back only its own unit', async () => {
  const wide = { skipFailedRequests: true };
  const { request } = await serve(new MemoryEngine(), wide, {
    ...wide,
    limit: 1,
    windowMs: WINDOW_MS,
  });
  expect((await request(200)).status).toBe(200);
  for (let count = 0; count < 4; count += 1) {
    const { status, headers } = await request(200);
    // The second one denies each time, because the first has got its unit back.
    expect([status, headers.get('x-ratelimit-limit')]).toEqual([429, '1']);
  }
});

test.each<[string, Partial<Options>]>([
  ['a function as the limit', { limit: () => 5, windowMs: WINDOW_MS }],
  ['max in place of limit', { max: 5, windowMs: WINDOW_MS }],
  ['no window', { limit: 5 }],
  ['a window below a second', { limit: 5, windowMs: 100 }],
])('the middleware refuses %s before the server starts', (_, options) => {
  const holdfast = new Holdfast({ engine: new MemoryEngine() });
  expect(() => sharedLimiter(holdfast, 'logins', options)).toThrow(
    expect.objectContaining({ code: 'invalid-argument' }),
  );
});

promise<Create>(
  'clients whose long keys begin alike each have their own limit',
  {
    names,
    faults: {},
    controls: [
      {
        find: 'const keyOf = ',
        replace: 'const keyOf = (key) => String(key).slice(0, 250);\nconst unused = ',
        violation: 'limit shared',
      },
    ],
  },
  async (world, recipe) => {
    const isAllowed = (user: string) =>
      new Promise<boolean>((resolve, reject) => {
        const limiter = recipe({ request: storage })(world.observer(), 'api', {
          ...{ limit: 1, windowMs: WINDOW_MS, legacyHeaders: false, validate: false },
          keyGenerator: () => `${'x'.repeat(1_000)}${user}`,
          handler: () => resolve(false),
        });
        void limiter({} as Request, {} as Response, (error) =>
          error ? reject(error) : resolve(true),
        );
      });
    world.check((await isAllowed('ada')) && !(await isAllowed('ada')), 'limit not applied');
    world.check(await isAllowed('bob'), 'limit shared');
  },
);

test.each([
  ['with its timeoutMs', undefined, true],
  ['without it', { find: ', { timeoutMs: 7_000 }', replace: '' }, false],
])('a slow table fills the connections of the store %s', async (_, edit, isInTime) => {
  const stage = new Stage();
  stage.travelMs = 400;
  const { holdfast } = stage.process('server', { sockets: 2 });
  let clients = 0;
  const limiter = findRecipe<Create>(names, edit)({ request: storage })(holdfast, 'api', {
    ...{ limit: 1, windowMs: WINDOW_MS, legacyHeaders: false, validate: false },
    keyGenerator: () => `${clients++}`,
  });
  const ask = () => new Promise((resolve) => limiter({} as Request, {} as Response, resolve));
  const startMs = stage.clock.monotonicMs();
  await stage.run(Promise.all(Array.from({ length: 40 }, ask)));
  expect(stage.clock.monotonicMs() - startMs <= 7_000).toBe(isInTime);
});
