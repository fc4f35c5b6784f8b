import { expect, test } from 'vitest';
import { ALL_EDITED, findUndoneEdits, recordEdits } from '../../../../lib/config/publish/edits.ts';
import { NOTHING, type Version } from '../../../../lib/config/rows.ts';
import { guarantee } from '../../../mutation/control.ts';
import { Configs } from '../../../support/features/configs.ts';

/** Returns the last version of a file and its edits. */
function edit(file: unknown, ...values: readonly unknown[]): Version {
  let base: Version = { ...NOTHING, document: JSON.stringify(file) };
  for (const value of values) {
    const document = JSON.stringify(value);
    base = { ...NOTHING, document, edited: recordEdits(base, { document }) };
  }
  return base;
}

const undone = (base: Version, file: unknown) =>
  findUndoneEdits(base, file).map((path) => path.join('.'));
const mapOf = (keys: number, prefix = '') =>
  Object.fromEntries(Array.from({ length: keys }, (_, key) => [`${prefix}${key}`, 1]));

test.each<[string, unknown[], unknown, string[]]>([
  [
    'has the replaced value',
    [
      { a: 1, b: 1 },
      { a: 2, b: 1 },
    ],
    { a: 1, b: 5 },
    ['a'],
  ],
  [
    'has the edited value',
    [
      { a: 1, b: 1 },
      { a: 2, b: 1 },
    ],
    { a: 2, b: 5 },
    [],
  ],
  ['has a third value', [{ a: 1 }, { a: 2 }], { a: 3 }, []],
  ['has the value of an earlier edit', [{ a: 1 }, { a: 2 }, { a: 3 }], { a: 2 }, ['a']],
  ['drops the edited key', [{ a: { b: 1 } }, { a: { b: null } }], {}, ['a.b']],
  ['lacks an added key', [{}, { a: false }], {}, ['a']],
  ['lacks a part of an added object', [{}, { a: { b: 1, c: 1 } }], { a: { b: 2 } }, ['a.c']],
  ['has a removed key', [{ a: 1 }, {}], { a: 1 }, ['a']],
  ['changes a key that was set back', [{ a: 1 }, { a: 2 }, { a: 1 }], { a: 2 }, []],
  ['appends another element', [['a'], ['a', 'b']], ['a', 'c'], ['1']],
  ['has an appended element elsewhere', [['a'], ['a', 'b']], ['a', 'c', 'b'], []],
  [
    'has the replaced value in a longer list',
    [[{ on: true }], [{ on: false }]],
    [{ on: true }, {}],
    ['0.on'],
  ],
  ['is the replaced document', [true, false], true, ['']],
  ['lacks a key that every object inherits', [{}, { constructor: 1 }], {}, ['constructor']],
])('a file that %s', (_, [first, ...edits], file, paths) => {
  expect(undone(edit(first, ...edits), file)).toEqual(paths);
});

test('beyond 100 keys or 4 KB, only a file with all the stored values passes', () => {
  expect(edit({}, mapOf(100)).edited).not.toBe(ALL_EDITED);
  expect(edit({}, mapOf(101)).edited).toBe(ALL_EDITED);
  const large = edit(
    { text: 'x'.repeat(4_100), a: 1 },
    { text: '', a: 1 },
    { text: '', a: 1, b: 1 },
  );
  expect(undone(large, { text: '', a: 2, b: 1 })).toEqual(['a']);
  expect(undone(large, { text: '', a: 1, b: 1 })).toEqual([]);
});

test('the values between the edits of one key never make the whole document count', () => {
  const edits = Array.from({ length: 50 }, (_, round) => ({ a: `${round}`.repeat(1_000), b: 1 }));
  expect(undone(edit({ a: '', b: 1 }, ...edits), { ...edits.at(-1), b: 2 })).toEqual([]);
});

guarantee(
  'a map with changing keys keeps its versions small',
  { without: 'edits-grow-without-limit' },
  async (library) => {
    const configs = new Configs(library);
    const blocked = library.config(configs.stage.process('job').holdfast, 'it');
    for (let round = 0; round < 12; round += 1) {
      await configs.stage.run(
        blocked.update((value) => ({ ...Object(value), ...mapOf(40, `${round}/`) })),
      );
    }
    return configs.rows('version#').every(({ edited = '' }) => `${edited}`.length <= 4_096);
  },
);
