import { describe, expect, test } from 'vitest';
import { respondInTransaction, respondOnce } from '../../../../lib/integrations/http/index.ts';
import { guarantee } from '../../../mutation/control.ts';
import { counting, mustNotRun, post, setUp, WAYS } from './set-up.ts';

const INVALID = { code: 'invalid-argument' };

describe.each(WAYS)('the key of %s', (way) => {
  guarantee(
    'gives no caller the response of another',
    { without: ['http-key-without-caller', 'http-key-joined-by-slash'] },
    async (library) => {
      const { send } = setUp(way, library);
      const work = counting();
      const bodies = new Set<string>();
      for (const [caller, key] of [
        ['ada', 'k'],
        ['bob', 'k'],
        ['a', 'b/c'],
        ['a/b', 'c'],
      ] as const) {
        bodies.add((await send(post(key), work, { caller })).body);
      }
      return bodies.size === 4;
    },
  );

  test('refuses a caller whose id is missing, before any work', async () => {
    const { send } = setUp(way);
    const texts = ['', ' ', 'undefined', 'acme/undefined', 'undefined-7', 'null', 'acme/null'];
    const more = ['user-null', 'acme#NaN', 'acme/', '["acme",null]', '[object Promise]'];
    for (const caller of [undefined, null, 7, ...texts, ...more]) {
      const sending = send(post('k'), mustNotRun, { caller: caller as string });
      await expect(sending, `${caller}`).rejects.toMatchObject({ ...INVALID, argument: 'caller' });
    }
  });

  test('accepts callers that only resemble a missing id', async () => {
    const { send } = setUp(way);
    const callers = ['jo.null', 'nullable', 'Nancy', 'auth0|7', 'q3Zk-NaN_x', 'Zm9vYmFy/', '0'];
    for (const caller of [...callers, 'AROA123:ada@example.com', 'é'.repeat(2_000)]) {
      expect(await send(post('k'), counting(), { caller })).toMatchObject({ body: 'run 1' });
    }
  });

  test('is the same with and without quotes', async () => {
    const { send } = setUp(way);
    const work = counting();
    for (const key of ['a"b', ' a"b ', '"a\\"b"']) {
      expect(await send(post(key), work)).toMatchObject({ body: 'run 1' });
    }
    for (const key of ['"a,b"', 'x'.repeat(255)]) {
      expect(await send(post(key), counting())).toMatchObject({ body: 'run 1' });
    }
  });

  test('gets 400 if it is missing or bad, in words that repeat nothing', async () => {
    const { send } = setUp(way);
    const missing = [undefined, '', '""', '" "', 'undefined', '"null"', '[object Object]'];
    const bad = ['z'.repeat(256), 'zzz\r\nzzz: 1', 'zzz,zzz', '"zzz", "zzz"', '"zzz', 'zzz€'];
    for (const key of [...missing, ...bad]) {
      const response = await send(post(key), mustNotRun);
      expect(response.headers, key).toEqual({ 'content-type': 'application/problem+json' });
      expect([response.statusCode, JSON.parse(response.body).status]).toEqual([400, 400]);
      expect(response.body).not.toContain('zzz');
    }
  });

  guarantee(
    'is new for each request without the header, under requireKey: false',
    { without: 'http-keyless-requests-share' },
    async (library) => {
      const { send } = setUp(way, library);
      const [work, options] = [counting(), { requireKey: false }];
      expect((await send(post('zzz,zzz'), work, options)).statusCode).toBe(400);
      await send(post(undefined), work, options);
      return (await send(post(undefined), work, options)).body === 'run 2';
    },
  );

  test.each(['GET', 'HEAD', 'OPTIONS'])('is refused for %s', async (method) => {
    const event = { ...post('k'), requestContext: { http: { method } } };
    await expect(setUp(way).send(event, mustNotRun)).rejects.toMatchObject(INVALID);
  });

  test.each([{ keepMS: 1 }, { requireKey: 'no' }, { fingerprint: undefined }, { keepMs: -1 }])(
    'runs no work with the options %o',
    async (options) => {
      const sending = setUp(way).send(post('k'), mustNotRun, options as object);
      await expect(sending).rejects.toMatchObject(INVALID);
    },
  );
});

test('a call names the argument that is wrong', async () => {
  const { holdfast, shop } = setUp('respondOnce').api;
  const [event, work, options] = [post('k'), counting(), { caller: 'ada' }];
  const calls: [string, () => Promise<unknown>][] = [
    ['holdfast', () => respondOnce(shop as never, event, work, options)],
    ['transactions', () => respondInTransaction(holdfast as never, event, work, options)],
    ['request', () => respondOnce(holdfast, { Records: [] } as never, work, options)],
    ['request', () => respondInTransaction(shop, undefined as never, work, options)],
    ['work', () => respondOnce(holdfast, event, { statusCode: 200 } as never, options)],
    ['caller', () => respondOnce(holdfast, event, work, undefined as never)],
    ['caller', () => respondInTransaction(shop, event, work, 'ada' as never)],
  ];
  for (const [argument, call] of calls) {
    await expect(call()).rejects.toMatchObject({ ...INVALID, argument });
  }
});
