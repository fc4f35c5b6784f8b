import { expect, test } from 'vitest';
import { newestFor, type Published } from './newest-sdk.ts';

/** Made up, and in no order, as a registry may list them. */
const PUBLISHED: readonly Published[] = [
  { version: '3.1200.0', engines: { node: '>=22.0.0' } },
  { version: '3.999.0', engines: { node: '>=18.0.0' } },
  { version: '3.1300.0', engines: { node: '^22.12.0 || >=24' } },
  { version: '3.1199.0', engines: { node: '>=20.0.0' } },
  { version: '3.1199.1', engines: { node: '>=20.0.0' }, deprecated: 'published by mistake' },
  { version: '3.1400.0-beta.1', engines: { node: '>=20.0.0' } },
];

test.each([
  ['18.20.0', '3.999.0'],
  ['20.19.0', '3.1199.0'],
  ['22.11.0', '3.1200.0'],
  ['22.12.0', '3.1300.0'],
  ['24.0.0', '3.1300.0'],
])('the newest SDK for Node %s is %s', (node, sdk) => {
  expect(newestFor(node, PUBLISHED)).toBe(sdk);
});

test('an SDK that names no engine supports every Node', () => {
  expect(newestFor('16.0.0', [...PUBLISHED, { version: '3.1.0' }])).toBe('3.1.0');
});

test('a Node that no SDK supports fails the check', () => {
  expect(() => newestFor('16.0.0', PUBLISHED)).toThrow('No release supports Node 16.0.0');
});
