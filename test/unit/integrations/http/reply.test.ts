import { Readable } from 'node:stream';
import { describe, expect, expectTypeOf, test } from 'vitest';
import type { HttpResult } from '../../../../lib/integrations/http/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { loadUnusedLibrary } from '../../../mutation/load.ts';
import { allowWarning, captureWarnings } from '../../../support/stage/warnings.ts';
import type { HTTP_API, REST_API } from './events.ts';
import { counting, mustNotRun, post, postRequest, setUp, WAYS } from './set-up.ts';

const BYTES = Uint8Array.of(0xff, 0xfe, 0, 0x80);

describe.each(WAYS)('a retry of %s', (way) => {
  test('gets the first response, with a mark, until keepMs has passed', async () => {
    const { clock, send, start } = setUp(way);
    const first = { statusCode: 201, headers: { Location: '/orders/1' }, body: 'made' };
    const options = { keepMs: 86_400_000 };
    expect(await send(post('k'), () => first, options)).toEqual({
      ...first,
      isBase64Encoded: false,
    });
    const retry = await start('other').send(post('k'), mustNotRun);
    expect(retry).toMatchObject({ ...first, headers: { 'idempotent-replayed': 'true' } });
    expect(retry.headers.Location).toBe('/orders/1');
    await clock.advance(10 * 86_400_000);
    expect((await send(post('k'), counting())).body).toBe('run 1');
  });

  guarantee(
    'gets a final status again, and runs the work after a passing one',
    { without: { 'http-stores-500': 'server', 'http-stores-429': 'passing' } },
    async (library) => {
      const { send } = setUp(way, library);
      const allGet = async (body: string, statuses: readonly number[]) => {
        const bodies: string[] = [];
        for (const status of statuses) {
          const work = counting(status);
          expect((await send(post(`k${status}`), work)).statusCode).toBe(status);
          bodies.push((await send(post(`k${status}`), work)).body);
        }
        return bodies.every((each) => each === body);
      };
      return {
        final: await allGet('run 1', [200, 303, 400, 402, 404, 410, 422]),
        passing: await allGet('run 2', [401, 403, 408, 409, 423, 425, 429]),
        server: await allGet('run 2', [500, 503]),
      };
    },
  );

  guarantee(
    'gets no cookie, and the table has none',
    { without: { 'http-stores-cookies': 'isSecret' } },
    async (library) => {
      const { api, send } = setUp(way, library);
      let sent = '';
      api.network.onEvery({ kind: 'drop' }, (call) => {
        sent += JSON.stringify(call);
        return false;
      });
      const work = () => ({
        statusCode: 201,
        headers: { 'Set-Cookie': 'a=s3cret' },
        cookies: ['b=s3cret'],
        body: 'welcome',
      });
      const first = await send(post('k'), work, { caller: 'ada@example.com' });
      const retry = await send(post('k'), work, { caller: 'ada@example.com' });
      expect(sent).toContain('welcome');
      return {
        setsBoth: first.cookies?.join() === 'a=s3cret,b=s3cret',
        setsNoneAgain: retry.cookies === undefined,
        isSecret: !/s3cret|ada@/.test(sent),
      };
    },
  );

  test.each<[string, () => HttpResult]>([
    ['a Response', () => new Response(BYTES)],
    ['a streamed Response', () => new Response(new Blob([BYTES]).stream())],
    ['base64', () => ({ statusCode: 200, body: '//4AgA==', isBase64Encoded: true })],
    ['a part of a buffer', () => ({ statusCode: 200, body: Buffer.of(1, ...BYTES).subarray(1) })],
    ['an ArrayBuffer', () => ({ statusCode: 200, body: BYTES.slice().buffer })],
    ['a Blob', () => ({ statusCode: 200, body: new Blob([BYTES]) })],
    ["Node's stream", () => ({ statusCode: 200, body: Readable.from([Buffer.from(BYTES)]) })],
  ])('gets the exact bytes of %s', async (_, work) => {
    const { send } = setUp(way);
    for (const each of [work, mustNotRun]) {
      const response = await send(postRequest('k'), each);
      expect(new Uint8Array(await response.arrayBuffer())).toEqual(BYTES);
    }
  });

  test('runs the work again if its stream has failed', async () => {
    const { send } = setUp(way);
    const error = new Error('the source broke off');
    const broken = () => new Response(new ReadableStream({ pull: (it) => it.error(error) }));
    await expect(send(post('k'), broken)).rejects.toBe(error);
    expect((await send(post('k'), counting())).body).toBe('run 1');
  });

  test('is not told that the work is done if a refusal was too large', async () => {
    allowWarning('HOLDFAST_RESPONSE_NOT_KEPT');
    const { send } = setUp(way);
    const first = await send(post('k'), () => ({ statusCode: 402, body: 'x'.repeat(308_000) }));
    expect(first.body).toHaveLength(308_000);
    expect(await send(post('k'), mustNotRun)).toMatchObject({ statusCode: 402, body: '' });
  });

  test('is told that the work is done if the response was too large', async () => {
    const warnings = captureWarnings();
    const { send } = setUp(way, await loadUnusedLibrary());
    const sizeOf = async (key: string, bytes: number) =>
      (await send(post(key), () => ({ statusCode: 200, body: 'x'.repeat(bytes) }))).body.length;
    expect([await sizeOf('fits', 307_000), await sizeOf('fits', 0)]).toEqual([307_000, 307_000]);
    expect(warnings).toEqual([]);
    expect(await sizeOf('k', 308_000)).toBe(308_000);
    const { statusCode, body } = await send(post('k'), mustNotRun);
    expect([statusCode, body]).toEqual([500, expect.stringContaining('has been carried out')]);
    expect(warnings).toEqual([expect.stringContaining('exceeds 300 KB')]);
  });
});

describe('a response', () => {
  test.each<[string, HttpResult, string | null]>([
    ['text', { statusCode: 200, body: '<b>' }, 'text/plain; charset=utf-8'],
    ['bytes', { statusCode: 200, body: BYTES }, 'application/octet-stream'],
    ['data', { statusCode: 200, body: { a: 1 } }, 'application/json'],
    ['its own type', { statusCode: 200, body: 'a', headers: { 'Content-Type': 'a/b' } }, 'a/b'],
    ['a body that 204 forbids', { statusCode: 204, body: 'a' }, null],
  ])('with %s has a content type that is no HTML', async (_, result, type) => {
    const response = await setUp('respondOnce').send(postRequest('k'), () => result);
    expect(response.headers.get('content-type')).toBe(type);
  });

  test('that the work passes on loses the headers of its own connection', async () => {
    const own = {
      'content-encoding': 'gzip',
      'content-length': '9',
      'idempotent-replayed': 'true',
    };
    const fetched = new Response('decoded', { headers: { ...own, 'content-type': 'a/b' } });
    Object.defineProperty(fetched, 'url', { value: 'http://127.0.0.1/charges' });
    const { headers } = await setUp('respondOnce').send(post('k'), () => fetched);
    expect(headers).toEqual({ 'content-type': 'a/b' });
  });

  test('needs no status for payload 2.0, as in Lambda', async () => {
    const response = await setUp('respondOnce').send(post('k'), (() => ({ body: 1 })) as never);
    const headers = { 'content-type': 'application/json' };
    expect(response).toMatchObject({ statusCode: 200, headers, body: '{"body":1}' });
  });

  test('needs a status in its type, except with payload 2.0', () => {
    type Failure = { statusCode: number | undefined; body: string };
    expectTypeOf<Failure>().not.toExtend<HttpResult>();
    expectTypeOf<Failure>().not.toExtend<HttpResult<typeof REST_API>>();
    expectTypeOf<string>().not.toExtend<HttpResult<Request>>();
    expectTypeOf<{ id: number }>().not.toExtend<HttpResult<Request>>();
    expectTypeOf<{ id: number } | string>().toExtend<HttpResult<typeof HTTP_API>>();
    expectTypeOf<{ statusCode: '201' }>().toExtend<HttpResult>();
  });

  test('keeps a Headers and a promised body, without the encoding that fetch has undone', async () => {
    const { send } = setUp('respondOnce');
    const headers = new Headers({ location: '/orders/7', 'content-encoding': 'gzip' });
    const text = await send(post('text'), () => ({ statusCode: 201, headers, body: 'made' }));
    expect(text.headers).toEqual({ location: '/orders/7' });
    const body = Promise.resolve(BYTES);
    const zipped = await send(post('zipped'), () => ({ statusCode: 201, headers, body }));
    expect(zipped).toMatchObject({ headers: { 'content-encoding': 'gzip' }, body: '//4AgA==' });
  });

  test('with a form can be read as that form', async () => {
    const body = new FormData();
    body.set('id', '7');
    const response = await setUp('respondOnce').send(postRequest('k'), () => ({
      statusCode: 200,
      body,
    }));
    expect((await response.formData()).get('id')).toBe('7');
  });

  test('that the work returns can still be sent by its framework', async () => {
    const own = new Response('made', { status: 201 });
    await setUp('respondOnce').send(postRequest('k'), () => own);
    expect(await own.text()).toBe('made');
  });
});
