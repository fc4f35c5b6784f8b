import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { explainThrown, stringifyThrown } from '../../../../lib/core/util/reason.ts';
import { validate } from '../../../../lib/core/util/standard-schema.ts';

const cyclic: Record<string, unknown> = {};
cyclic.error = cyclic;
const revoked = Proxy.revocable({}, {});
revoked.revoke();

test.each<[string, () => unknown, string]>([
  ['a text', () => 'no route', 'no route'],
  ['an empty text', () => '', "''"],
  ['nothing', () => undefined, 'undefined'],
  ['a symbol', () => Symbol('stop'), 'Symbol(stop)'],
  ['an empty error', () => new RangeError(), 'RangeError'],
  ['a name', () => ({ name: 'Timeout' }), 'Timeout'],
  ['a response', () => new Response('secret', { status: 503 }), 'status 503'],
  ['a wrapped error', () => ({ error: { message: 'declined' }, card: 'secret' }), 'declined'],
  ['a list of errors', () => [{ message: 'one' }, { code: 'two' }], 'one; two'],
  ['an object with its own text', () => ({ toString: () => 'busy' }), 'busy'],
  ['unknown fields', () => ({ user: 'ada', key: 'secret' }), 'an object with the keys [user, key]'],
  ['a cycle', () => cyclic, 'an object with the keys [error]'],
  ['a long body', () => ({ error: 'x'.repeat(1e6) }), `${'x'.repeat(1_000)}…`],
  ['an unreadable value', () => revoked.proxy, "a value that can't be converted to text"],
])('a report explains the throw of %s', (_, make, text) => {
  expect([explainThrown(make()), stringifyThrown(make())]).toEqual([text, text]);
});

test.each([
  ['an error', new TypeError('no')],
  ['an error of another realm', runInNewContext("new TypeError('no')")],
  ['an error with only a cause', new TypeError('', { cause: 'no' })],
  ['a plain object', { name: 'TypeError', message: 'no' }],
])('a report can have the name of %s', (_, thrown) => {
  expect([explainThrown(thrown), stringifyThrown(thrown)]).toEqual(['no', 'TypeError: no']);
});

test('a schema that throws a plain object has its reason as the issue', async () => {
  const standard = {
    version: 1,
    vendor: 'own',
    validate: () => Promise.reject({ code: 'no' }),
  } as const;
  expect(await validate({ '~standard': standard }, 1)).toEqual({
    issues: [{ message: 'the schema failed: no' }],
  });
});
