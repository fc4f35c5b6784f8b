import { EventEmitter, once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import type { Express, RequestHandler } from 'express';
import { describe, expect, onTestFinished, test } from 'vitest';
import { sleep } from '../../lib/core/util/clock.ts';
import * as webAdapter from '../../lib/integrations/web-adapter/index.ts';
import { VirtualTable } from '../../lib/testing/index.ts';
import { captureWarnings } from '../support/stage/warnings.ts';
import { findBlock } from './blocks.ts';
import type { Edit } from './load.ts';

const require = createRequire(import.meta.url);
const VERSIONS = { 4: require('express-4'), 5: require('express') };
const UNCAUGHT = { find: 'next(error);', replace: 'throw error;' };

describe.each([
  {
    mode: 'service' as const,
    has: 'tryAcquire',
    unchecked: { find: 'hold.throwIfEnded();', replace: '' },
  },
  {
    mode: 'lambda' as const,
    has: 'webAdapter(',
    unchecked: {
      find: 'response.send(await album.using(resize));',
      replace: 'await album.using(async (hold) => response.send(await resize(hold)));',
    },
  },
])('the Express route in $mode mode', ({ mode, has, unchecked }) => {
  /** Sends one request through a socket, and runs the route in virtual time. */
  async function post(version: 4 | 5, fault: 'none' | 'outage' | 'lost lock', edit?: Edit) {
    captureWarnings();
    const table = new VirtualTable();
    const { holdfast, clock, network } = table.process('server', { mode });
    const resize = async () => {
      if (fault === 'lost lock') network.isolate();
      await sleep(clock, 20_000);
      network.heal();
      return 'resized';
    };
    const app: Express = VERSIONS[version]();
    const server = createServer(app);
    onTestFinished(() => server.close().closeAllConnections());
    const events = new EventEmitter();
    // Express 4 ignores a route's promise. Its rejection would end the process of this test.
    const observe =
      (route: RequestHandler): RequestHandler =>
      (...args) =>
        Promise.resolve(route(...args)).catch(() => events.emit('rejection'));
    const observed = {
      use: app.use.bind(app),
      post: (path: string, route: RequestHandler) =>
        app.post(path, version === 4 ? observe(route) : route),
      listen: () => server.listen(0, '127.0.0.1'),
    };
    const listening = once(server, 'listening');
    await findBlock({ path: 'docs/extras/frameworks.md', has }, edit)(
      { holdfast, resize, process: Object.assign(new EventEmitter(), { env: {} }) },
      { express: () => observed, 'holdfast/web-adapter': webAdapter },
    );
    await listening;
    if (fault === 'outage') network.isolate();
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/albums/7/resize`;
    const headers = {
      'x-amzn-lambda-context': JSON.stringify({ deadline: clock.wallMs() + 60_000 }),
    };
    const outcome = Promise.race([
      fetch(url, { method: 'POST', headers }).then(({ status }) => status),
      once(events, 'rejection').then(() => 'unhandled rejection'),
    ]);
    await once(server, 'request');
    await table.clock.advance(50_000);
    return outcome;
  }

  test.each([4, 5] as const)(
    'reports success, an outage, and a lost lock on Express %i',
    async (version) => {
      expect(await post(version, 'none')).toBe(200);
      expect(await post(version, 'outage')).toBe(500);
      expect(await post(version, 'lost lock')).toBe(500);
    },
  );

  test('would end the process on Express 4 without its catch', async () => {
    expect(await post(4, 'outage', UNCAUGHT)).toBe('unhandled rejection');
  });

  test('would report success after a lost lock if it responded without a check', async () => {
    expect(await post(5, 'lost lock', unchecked)).toBe(200);
  });
});
