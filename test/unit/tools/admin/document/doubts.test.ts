import { expect, test } from 'vitest';
import { findMisreading } from '../../../../../tools/admin/document/doubts.ts';
import { readDocument } from '../../../../../tools/admin/document/read.ts';
import { loadWithBug } from '../schemas/with-bug.ts';

const read = (text: string) => readDocument(text, { name: 'a.yaml', format: 'yaml' });

test.each<[string, unknown, string]>([
  ['on: off', { on: false }, 'The stored value is a boolean'],
  ['client: 2.10', { client: '2.9' }, 'The stored value is a string'],
  ['api: 2.0', { api: '1.9' }, 'The stored value is a string'],
  ['zip: 01234', { zip: '99999' }, 'The stored value is a string'],
  ['limit: 1_000', { limit: 10 }, 'The stored value is a number'],
  ['clients: ["2.9", 2.10]', { clients: ['2.9'] }, 'key clients.1'],
  ['a: {<<: {on: no}}', { a: { on: true } }, 'The stored value is a boolean'],
  ['base: &base {on: no}\na: *base', { a: { on: true } }, 'The stored value is a boolean'],
  ['on\u200b: false', { on: true }, 'invisible character'],
  ['o\u00adn: false', undefined, 'invisible character'],
  ['a: 1\n\u00a0on: false', undefined, 'invisible character'],
])('%j in place of %j is refused', (text, stored, reason) => {
  expect(findMisreading(read(text), stored)).toContain(reason);
});

test.each<[string, unknown]>([
  ['fee: 0.10', { fee: 0.2 }],
  ['factor: 2.0', { factor: 1.5 }],
  ['country: NO', { country: 'SE' }],
  ['on: off', {}],
  ['on: off', { on: null }],
  ['on: "off"', { on: false }],
  ['client: 2.1', { client: '2.9' }],
  ['on: off\non: false', { on: true }],
  ['"on\\u200b": 1', {}],
  ['on\u200b: 1', { 'on\u200b': 0 }],
  ['👩\u200d🚀: 1\n❤\ufe0f: 1\nمی\u200cشود: 1', {}],
])('%j in place of %j is accepted', (text, stored) => {
  expect(findMisreading(read(text), stored)).toBeUndefined();
});

test.each([
  ['on: off', 'change !== undefined'],
  ['on\u200b: false', 'before === undefined) return explain()'],
])('%j is accepted without the check `%s`', async (text, find) => {
  const file = 'tools/admin/document/doubts.ts';
  const bug = { file, find, replace: `false && ${find}` };
  const broken = await loadWithBug<{ findMisreading: typeof findMisreading }>(file, bug);
  expect(findMisreading(read(text), { on: true })).toBeDefined();
  expect(broken.findMisreading(read(text), { on: true })).toBeUndefined();
});
