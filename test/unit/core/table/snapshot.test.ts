import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { snapshot, snapshotOptions } from '../../../../lib/core/table/snapshot.ts';
import { propertySeed } from '../../../support/runner/seed.ts';

function erase(value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  for (const [name, member] of Object.entries(value)) {
    erase(member);
    Reflect.deleteProperty(value, name);
  }
}

test('a snapshot keeps any JSON value while the original is erased', async () => {
  const keeps = fc.property(fc.json(), (text) => {
    const original = JSON.parse(text);
    const copy = snapshot(original);
    erase(original);
    expect(JSON.stringify(copy)).toBe(JSON.stringify(JSON.parse(text)));
  });
  await fc.assert(keeps, { seed: propertySeed(), examples: [['{"__proto__":{"a":[1]}}']] });
});

test('a snapshot keeps bytes, undefined fields, a missing prototype, and a cycle', () => {
  const original = Object.assign(Object.create(null), { bytes: Buffer.of(1), unset: undefined });
  original.inner = [original];
  const copy = snapshot(original);
  expect(copy).toStrictEqual(original);
  original.bytes[0] = 2;
  expect(copy.bytes).toEqual(Buffer.of(1));
  expect(copy.inner[0]).toBe(copy);
});

test.each([
  ['an instance', new URL('http://localhost')],
  ['a subclass of arrays', new (class Tags extends Array {})()],
  ['an array with a named field', Object.assign([1], { total: 9 })],
])('a snapshot shares %s, whose copy would mean something else', (_, inner) => {
  expect(snapshot({ inner }).inner).toBe(inner);
});

test('a snapshot reads a non-enumerable field only when it is asked for', () => {
  const get = vi.fn(() => 7);
  const copy = snapshot(Object.defineProperty({}, 'hidden', { get }));
  expect(JSON.stringify(copy)).toBe('{}');
  expect(get).not.toHaveBeenCalled();
  expect(copy).toHaveProperty('hidden', 7);
});

test('a snapshot leaves the error of a getter to whoever reads that field', () => {
  const copy = snapshot({
    port: 80,
    get connection() {
      throw new Error('not connected');
    },
  });
  expect(copy.port).toBe(80);
  expect(() => copy.connection).toThrow('not connected');
});

test('a snapshot of options has the inherited ones, which a spread still skips', () => {
  const copy = snapshotOptions(Object.create({ unfinished: true, timeoutMs: 5 }), 'unfinished');
  expect([copy.unfinished, copy.timeoutMs, { ...copy }]).toEqual([true, 5, {}]);
});
