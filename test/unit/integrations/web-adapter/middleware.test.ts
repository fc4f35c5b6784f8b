import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { createGzip } from 'node:zlib';
import { describe, expect, onTestFinished, test } from 'vitest';
import { runtimeOf } from '../../../../lib/core/runtime/runtime.ts';
import { Holdfast } from '../../../../lib/index.ts';
import { asInvocation, webAdapter } from '../../../../lib/integrations/web-adapter/index.ts';
import { MemoryEngine } from '../../../../lib/testing/index.ts';

const HEADER = 'x-amzn-lambda-context';
const headersFor = (leftMs: number) => ({
  [HEADER]: JSON.stringify({ deadline: Date.now() + leftMs }),
});

function open(mode: 'lambda' | 'service' = 'lambda') {
  // A response that waited for this long would fail its test.
  const holdfast = new Holdfast({ engine: new MemoryEngine(), mode, closeTimeoutMs: 60_000 });
  const lock = holdfast.lock('it');
  return { holdfast, lock, isFree: async () => (await lock.explain()).free === 1 };
}

async function request(
  holdfast: Holdfast,
  route: (response: ServerResponse) => unknown,
  signal: AbortSignal | null = null,
  mountEarlier?: (response: ServerResponse) => void,
) {
  const middleware = webAdapter(holdfast);
  const server = createServer((incoming, response) => {
    mountEarlier?.(response);
    middleware(incoming, response, () => route(response));
  });
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const response = await fetch(`http://127.0.0.1:${port}`, {
    headers: headersFor(120_000),
    signal,
  });
  return `${response.status} ${await response.text()}`;
}

describe('the middleware for the Lambda Web Adapter', () => {
  test('sends a response from inside a callback only after the release', async () => {
    const { holdfast, lock, isFree } = open();
    const route = (response: ServerResponse) =>
      lock.using(async () => {
        response.statusCode = 201;
        response.end('done').end('again');
        await new Promise((resolve) => setTimeout(resolve, 200));
      });
    expect([await request(holdfast, route), await isFree()]).toEqual(['201 done', true]);
  });

  test('sends a response whose connection is closed after it, as Express does after an error', async () => {
    const { holdfast, lock } = open();
    const route = (response: ServerResponse) =>
      lock.using(() => void response.end('done').req.socket.destroy());
    expect(await request(holdfast, route)).toBe('200 done');
  });

  test('releases what a route has forgotten', async () => {
    const { holdfast, lock, isFree } = open();
    await request(holdfast, (response) => lock.acquire().then(() => response.end()));
    expect(await isFree()).toBe(true);
  });

  test.each<[string, (response: ServerResponse) => Promise<unknown>, string]>([
    ['a stream', (response) => pipeline(Readable.from(['a', 'b']), response), '200 ab'],
    ['an empty stream', (response) => pipeline(Readable.from([]), response), '200 '],
    ['a callback', (response) => new Promise<void>((done) => response.end('a', done)), '200 a'],
  ])('lets a route await %s under a hold', async (_, respond, expected) => {
    const { holdfast, lock } = open();
    expect(await request(holdfast, (response) => lock.using(() => respond(response)))).toBe(
      expected,
    );
  });

  test.each<[string, (response: ServerResponse) => unknown, boolean]>([
    ['before its response', () => undefined, true],
    ['in its response', (response) => response.write('a'), true],
    ['in a stream', (response) => new PassThrough().pipe(response), false],
    ['after the route has cut it off', (response) => response.destroy(), false],
  ])('leaves a route its hold if the client goes %s', async (_, begin, endsResponse) => {
    const { holdfast, lock, isFree } = open();
    const client = new AbortController();
    let wasKept: boolean | undefined;
    const route = async (response: ServerResponse) => {
      const hold = await lock.acquire();
      begin(response);
      client.abort();
      await once(response, 'close');
      await sleep(20);
      wasKept = !hold.signal.aborted && !(await isFree());
      if (endsResponse) response.end();
      else await hold.release();
    };
    await expect(request(holdfast, route, client.signal)).rejects.toMatchObject({
      name: 'AbortError',
    });
    await expect.poll(() => wasKept).toBe(true);
    await expect.poll(() => runtimeOf(holdfast).platform.isAwake).toBe(false);
    expect(await isFree()).toBe(true);
  });

  test('is named in the error of a server without it', async () => {
    await expect(open().lock.acquire()).rejects.toThrow(/Web Adapter.*holdfast\/web-adapter/);
  });
});

/** Middleware that changes a response in the same ways as the packages that it is named after. */
const OTHERS: Record<string, (response: ServerResponse) => void> = {
  'compression of a small body': (response) => {
    const { end } = response;
    response.end = (...args: unknown[]) => {
      if (!response.headersSent) response.writeHead(response.statusCode);
      return Reflect.apply(end, response, args);
    };
  },
  'compression of a large body': (response) => {
    const [write, end] = [response.write.bind(response), response.end.bind(response)];
    const zip = createGzip().on('data', write).on('end', end);
    response.setHeader('content-encoding', 'gzip').once('close', () => zip.destroy());
    response.write = (chunk) => {
      if (!response.headersSent) response.writeHead(response.statusCode);
      zip.write(chunk);
      zip.flush();
      return true;
    };
    response.end = (chunk?: unknown) => {
      response.write(chunk ?? '');
      zip.end();
      return response;
    };
  },
  'express-session': (response) => {
    const [write, end] = [response.write.bind(response), response.end.bind(response)];
    response.end = (chunk?: unknown) => {
      if (!response.headersSent) response.setHeader('content-length', `${chunk ?? ''}`.length);
      write(chunk ?? '', () => end());
      return response;
    };
  },
};

describe.each(Object.entries(OTHERS))('the middleware, with %s,', (_, mount) => {
  test.each(['done', ''])('sends the response %j only after the release', async (body) => {
    const { holdfast, lock, isFree } = open();
    const route = (response: ServerResponse) => {
      mount(response);
      return lock.using(async () => {
        response.end(body);
        await sleep(100);
      });
    };
    expect([await request(holdfast, route), await isFree()]).toEqual([`200 ${body}`, true]);
  });

  test('sends all of a response whose connection is closed, if that is mounted earlier', async () => {
    const { holdfast, lock } = open();
    const route = (response: ServerResponse) =>
      lock.using(() => void response.end('done').req.socket.destroy());
    expect(await request(holdfast, route, null, mount)).toBe('200 done');
  });

  test('lets a route stream, and await the end under a hold', async () => {
    const { holdfast, lock } = open();
    const route = (response: ServerResponse) => {
      mount(response);
      return lock.using(async () => {
        const sentBytes = response.req.socket.bytesWritten;
        response.write('a');
        await expect.poll(() => response.req.socket.bytesWritten).toBeGreaterThan(sentBytes);
        await once(response.end('b'), 'finish');
      });
    };
    expect(await request(holdfast, route)).toBe('200 ab');
  });

  test('ends the invocation of a client that has left', async () => {
    const { holdfast } = open();
    const client = new AbortController();
    const route = async (response: ServerResponse) => {
      mount(response);
      client.abort();
      await once(response, 'close');
      response.end();
    };
    await expect(request(holdfast, route, client.signal)).rejects.toMatchObject({
      name: 'AbortError',
    });
    await expect.poll(() => runtimeOf(holdfast).platform.isAwake).toBe(false);
  });
});

describe('asInvocation', () => {
  test("ends a wait before the header's deadline", async () => {
    const { holdfast, lock } = open();
    await lock.acquire({ leaseMs: 60_000 });
    const wait = asInvocation(holdfast, new Headers(headersFor(700)), () => lock.acquire());
    await expect(wait).rejects.toMatchObject({ name: 'AcquireTimeoutError' });
  });

  test('only calls the work without the header, and ignores the header in a service', async () => {
    expect(await asInvocation(open().holdfast, new Headers(), () => 'ready')).toBe('ready');
    expect(await asInvocation(open('service').holdfast, { [HEADER]: '{' }, () => 7)).toBe(7);
  });

  test.each(['{', 'null', '{"deadline":"soon"}'])('refuses the header %s', async (text) => {
    const call = asInvocation(open().holdfast, { [HEADER]: text }, () => {});
    await expect(call).rejects.toMatchObject({ code: 'invalid-argument', argument: HEADER });
  });
});
