import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import express from 'express';
import { type Options, rateLimit, type Store } from 'express-rate-limit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Holdfast } from '../../../lib/index.ts';
import { MemoryEngine } from '../../../lib/testing/index.ts';
import { loadRecipe } from './load.ts';

const createStore = await loadRecipe<(holdfast: Holdfast, name: string) => Store>(
  'frameworks.md',
  'holdfastStore',
);

/** Starts a server that responds with the status in the path. */
async function serve(engine: MemoryEngine, options: Partial<Options>) {
  const store = createStore(new Holdfast({ engine }), 'logins');
  const refunds = vi.spyOn(store, 'decrement');
  const logger = { error: vi.fn(), warn: vi.fn() };
  const limiter = rateLimit({ limit: 3, windowMs: 900_000, store, logger, ...options });
  const server = express()
    .get('/:status', limiter, ({ params }, response) => response.sendStatus(Number(params.status)))
    .listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const request = async (status: number) => {
    const response = await fetch(
      `http://127.0.0.1:${(server.address() as AddressInfo).port}/${status}`,
    );
    await response.text();
    await Promise.all(refunds.mock.results.map(({ value }) => value));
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

test('the store refuses skipFailedRequests, which would refund denied requests', async () => {
  const { request, errors } = await serve(new MemoryEngine(), { skipFailedRequests: true });
  expect(`${errors.mock.calls[0]}`).toContain('skipFailedRequests');
  expect((await request(200)).status).toBe(500);
});
