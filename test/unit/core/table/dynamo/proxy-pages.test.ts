import { describe, expect, onTestFinished, test } from 'vitest';
import { guarantee } from '../../../../mutation/control.ts';
import { type Library, loadLibrary } from '../../../../mutation/load.ts';
import {
  serviceError,
  startWireServer,
  type WireResponse,
} from '../../../../support/system/wire-server.ts';

type Page = Extract<WireResponse, object>;

const HTML = { 'content-type': 'text/html' };
const READ = { table: 'items', key: { id: { S: 'a' } }, consistent: true };

/** Returns a function that tells if a response gives the table's time. Node adds the `Date`. */
async function connect(lib: Library, { sdkOnly = false } = {}) {
  let next: Page = { status: 200, body: {} };
  const server = await startWireServer(() => next);
  const holdfast = new lib.Holdfast({ table: 'items', clientConfig: server.client, sdkOnly });
  onTestFinished(() => holdfast.close().then(server.close));
  const { engine } = lib.runtimeOf(holdfast).client;
  // The first request always goes through the SDK's client.
  await engine.get(READ);
  return async (page: Page) => {
    next = page;
    return (await engine.get(READ)).dateMs !== undefined;
  };
}

describe.each([false, true])('with sdkOnly: %s', (sdkOnly) => {
  test("a proxy's own page tells no time", async () => {
    const tellsTime = await connect(await loadLibrary(), { sdkOnly });
    const texts = ['<h1>Unavailable</h1>', 'no healthy upstream'];
    const bodies = [...texts, '', { message: 'Forbidden' }, { code: 'BadGatewayException' }];
    for (const status of [200, 302, 400, 403, 407, 429, 500, 502, 503, 504]) {
      for (const body of status === 200 ? texts : bodies) {
        expect(await tellsTime({ status, body }), JSON.stringify([status, body])).toBe(false);
      }
    }
  });

  test("the table's responses tell the time, also as HTML without a request id", async () => {
    const tellsTime = await connect(await loadLibrary(), { sdkOnly });
    const errors = ['ConditionalCheckFailed', 'TransactionCanceled', 'Throttling'];
    const refusals = errors.map((name) => serviceError(`${name}Exception`) as Page);
    for (const page of [{ status: 200, body: {} }, ...refusals]) {
      expect(await tellsTime({ ...page, headers: HTML }), JSON.stringify(page)).toBe(true);
    }
    const headers = { 'x-amzn-RequestId': 'id' };
    expect(await tellsTime({ status: 503, body: '', headers })).toBe(true);
  });
});

guarantee(
  "a page with the status 503 doesn't set the table's clock",
  { without: 'proxy-page-tells-the-time' },
  async (lib) => {
    const tellsTime = await connect(lib);
    return !(await tellsTime({ status: 503, body: '<h1>Unavailable</h1>', headers: HTML }));
  },
);
