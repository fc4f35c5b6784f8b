import { Agent, request } from 'node:http';
import { expect, test } from 'vitest';
import { ProxySettings } from '../../../../../tools/cli/aws/proxy-settings.ts';

const PROXY = 'http://proxy.example.com:3128';

test.each<[NodeJS.ProcessEnv, string | undefined]>([
  [{}, undefined],
  [{ ALL_PROXY: 'socks5://proxy.example.com' }, undefined],
  [{ HTTPS_PROXY: PROXY, NO_PROXY: '*' }, undefined],
  [{ HTTPS_PROXY: PROXY, https_proxy: '' }, undefined],
  [{ HTTPS_PROXY: 'me:secret@proxy.example.com:3128' }, `HTTPS through ${PROXY}, HTTP directly`],
  [
    { http_proxy: PROXY, HTTP_PROXY: 'other', no_proxy: 'a.test, .B.test,' },
    `HTTPS directly, HTTP through ${PROXY}, except a.test, .b.test`,
  ],
])('the proxy variables %j mean: %s', (environment, description) => {
  expect(ProxySettings.read(environment)?.describe()).toBe(description);
});

test.each([
  ['example.com', 'db.example.com', true],
  ['.example.com', 'db.example.com', true],
  ['*.example.com', 'db.example.com', true],
  ['other.test, DB.example.com:443', 'db.example.com', true],
  ['db.example.com:8000', 'db.example.com', false],
  ['ample.com', 'db.example.com', false],
  ['[2001:db8::1]', '2001:db8::1', true],
  ['', 'db.example.com', false],
  ['', 'localhost', true],
  ['', '127.0.0.1', true],
])('with NO_PROXY=%s, %s bypasses a proxy on another machine: %s', (NO_PROXY, host, bypasses) => {
  const proxyEnv = ProxySettings.read({ HTTP_PROXY: PROXY, NO_PROXY })?.forNode(new URL(PROXY));
  const agent = new Agent({ proxyEnv });
  // Nothing connects. A request for a proxy has the whole address as its path.
  agent.createConnection = () => undefined;
  expect(request({ agent, host, port: 443 }).path === '/').toBe(bypasses);
});

test.each([
  'socks5://me:secret@proxy.example.com',
  'http://me:secret%@proxy.example.com',
  'http://me:1234#secret@proxy.example.com',
  'http://me:secret@proxy.example.com:port',
])('the proxy %s is refused without its password', (HTTPS_PROXY) => {
  const message = expect.stringMatching(/^HTTPS_PROXY(?!.*secret)/);
  expect(() => ProxySettings.read({ HTTPS_PROXY })).toThrow(
    expect.objectContaining({ code: 'invalid-argument', message }),
  );
});
