import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import {
  formatOf,
  INPUT_BYTES_MAX,
  readBytes,
  readDocument,
} from '../../../../../tools/admin/document/read.ts';
import { loadWithBug } from '../schemas/with-bug.ts';

function read(name: string, input: string | Uint8Array) {
  return readDocument(Buffer.from(input), { name, format: formatOf(name) });
}

const CLEAN = '{"city": "München 🥨",\r\n "zones": [1, 2.5]}\r\n';

test.each<[string, string | Uint8Array]>([
  ['bom.json', `\uFEFF${CLEAN}`],
  ['powershell.json', Buffer.from(`\uFEFF${CLEAN}`, 'utf16le')],
  ['big-endian.json', Buffer.from(`\uFEFF${CLEAN}`, 'utf16le').swap16()],
  ['comments.json', '// a\n{"city": "München 🥨", /* b */ "zones": [1.0, 25e-1,],}'],
  ['plain.YML', '---\r# a\rcity: München 🥨\rzones:\r  - 0x1\r  - 2.50\r---\r'],
  ['merged.yaml', '<<: [{city: München 🥨, zones: &one 1}, {city: Bonn}]\nzones: [*one, 2.5]'],
])('%s gives the same document as clean JSON', (name, input) => {
  const { value, warnings } = read(name, input);
  expect({ value, warnings }).toEqual({ value: JSON.parse(CLEAN), warnings: [] });
});

test('any JSON value is read back from JSON and from YAML', async () => {
  const stringUnit = fc.constantFrom(...'a1 ü🥨\u2028\r\n\0"\\/*#:-');
  const readsBack = fc.property(fc.jsonValue({ stringUnit }), (member) => {
    const text = JSON.stringify({ member });
    const expected = { value: JSON.parse(text), warnings: [], doubts: [] };
    expect(read('a.json', text)).toEqual(expected);
    expect(read('a.yaml', stringify(expected.value))).toEqual(expected);
  });
  await fc.assert(readsBack, { seed: 1, numRuns: 100 });
});

test('the byte order mark of a joined file hides no override', async () => {
  const joined = 'payouts: true\r\n\uFEFFpayouts: false\r\n';
  const source = { name: 'a.yaml', format: 'yaml' } as const;
  expect(readDocument(joined, source).value).toEqual({ payouts: false });
  const file = 'tools/admin/document/read.ts';
  const bug = { file, find: '(?<=^|\\n)', replace: '^' };
  const broken = await loadWithBug<{ readDocument: typeof readDocument }>(file, bug);
  expect(broken.readDocument(joined, source).value).toMatchObject({ payouts: true });
});

test('text in YAML stays text, and keys stay as they were written', () => {
  const { value } = read(
    'a.yaml',
    '1.10: no\n__proto__: 2026-01-02\n1234567890123456789: 1:30\n"<<":',
  );
  expect(JSON.stringify(value)).toBe(
    '{"1.10":"no","__proto__":"2026-01-02","1234567890123456789":"1:30","<<":null}',
  );
});

test.each<[string, string | Uint8Array, string]>([
  ['long.json', '{"a":\n[0, 9007199254740993]}', 'line 2, key a.1: 9007199254740993 would become'],
  ['long.yaml', 'id: 0x112210F47DE98115', 'key id: 0x112210F47DE98115 would become'],
  ['tiny.json', '{"a": 1e-400}', 'key a: 1e-400 would become 0'],
  ['huge.json', '{"a": 1e400}', 'key a: 1e400 is not a number'],
  ['nan.yaml', 'a: .nan', 'key a: .nan is not a number'],
  ['windows.json', Buffer.from('{\n"a": "ü"\n}', 'latin1'), 'save it as UTF-8'],
  ['no-mark.json', Buffer.from('{}', 'utf16le'), 'save it as text in UTF-8'],
  ['cut.json', Buffer.from('\uFEFF{}', 'utf16le').subarray(0, 5), 'not valid UTF-8 or UTF-16'],
  ['utf32.json', Buffer.from([0xff, 0xfe, 0, 0, 0x31, 0, 0, 0]), 'another encoding'],
  ['null.json', 'null', 'is null'],
  ['null.yaml', '~', 'is null'],
  ['empty.json', '// nothing', 'is empty'],
  ['empty.yaml', '---\n# nothing', 'is empty'],
  ['two.json', '{}\n{}', 'line 2: not JSON: end of file expected'],
  ['two.yaml', 'a: 1\n---\nb: 2', 'line 2: a second document'],
  ['yaml.json', 'a: 1', '--format yaml'],
  ['commented.json', '# a\nb: 1', '--format yaml'],
  ['tab.yaml', 'a:\n\tb: 1', 'line 2: not YAML'],
  ['tag.yaml', 'a: !Ref b', '!Ref'],
  ['binary.yaml', 'a: !!binary aGk=', 'binary: remove it'],
  ['old.yaml', '%YAML 1.1\n---\na: no', 'only YAML 1.2'],
  ['template.yaml', 'a: {{ b }}', 'used as a key'],
  ['glob.yaml', 'a: *.png', 'names no anchor'],
  ['merge.yaml', '<<: 1', 'only maps'],
  ['cycle.yaml', '&a [*a]', 'nested too deeply'],
  ['pasted.yaml', 'a:\u00a01\nb: 2', 'has a no-break space'],
  ['deep.yaml', `${'- '.repeat(20_000)}a\nb`, 'nested too deeply'],
  ['deep.json', '['.repeat(100_000), 'nested too deeply'],
  // The line shows that the parser stopped at the limit.
  ['brackets.yaml', ' [\n'.repeat(300_000), 'line 130: values are nested too deeply'],
  ['closed.yaml', ']'.repeat(1_000_000), 'line 1: not YAML'],
])('%s is refused with the cause', (name, input, cause) => {
  const error = { code: 'invalid-argument', message: expect.stringContaining(cause) };
  expect(() => read(name, input)).toThrow(expect.objectContaining(error));
});

test.each([
  ['twice.json', '{"a": 1,\n"a": 2}', 2, 'line 2, key a: duplicate key'],
  ['twice.yaml', 'a: 1\n"a": 2', 2, 'line 2, key a: duplicate key'],
  ['pi.json', '{"a": 3.14159265358979323846}', Math.PI, 'is rounded to 3.141592653589793'],
  ['zip.yaml', 'a: 01234', 1234, '01234 is read as 1234'],
  ['commit.yaml', 'a: 7314e25', 7.314e28, 'line 1, key a: 7314e25 is read as 7.314e+28'],
  ['commit.json', '{"a": 0e41827}', 0, '0e41827 is read as 0'],
  ['version.yaml', 'a: [3.9, 3.10]', [3.9, 3.1], 'key a.1: 3.10 is read as 3.1'],
  ['version.json', '{"a": {"minVersion": 1.50}}', { minVersion: 1.5 }, '1.50 is read as 1.5'],
  ['phone.yaml', 'a: +4930123456', 4930123456, '+4930123456 is read as 4930123456'],
  ['off.yaml', 'a: off', 'off', 'off is read as text, but as false by other YAML readers'],
  ['norway.yaml', 'a: [DE, NO]', ['DE', 'NO'], 'NO is read as text, but as false'],
  ['yes.yaml', 'a: Yes', 'Yes', 'but as true'],
  ['grouped.yaml', 'a: 10_000', '10_000', '10_000 is read as text, but as a number'],
  ['ports.yaml', 'a: 22:22', '22:22', 'a number in base 60'],
  ['alias.yaml', 'a: [&b [on], *b]', [['on'], ['on']], 'but as true'],
  ['merges.yaml', '<<: {a: 1}\n<<: {a: 2}', 1, 'line 2, key <<: duplicate key: the first'],
])('%s is read with a warning', (name, input, a, warning) => {
  expect(read(name, input)).toEqual({
    value: { a },
    warnings: [expect.stringContaining(warning)],
    doubts: expect.any(Array),
  });
});

test.each([
  ['numbers.yaml', 'version: 1.0\nb: [0, -1, 100, 0.5, 0.50, 10.00, 1e6, 1e-3, 6.02e23, 0xff]'],
  ['text.yaml', 'on: [1.2.10, 10.0.0.1, 8080:80, 08:30, 2026-01-02, none, 1_a, true, null]'],
  ['quoted.yaml', 'a: ["off", \'2.10\', "7314e25", "+49", !!str no]\nb: |-\n  no'],
  ['prices.json', '{"price": 9.90, "version": 1.0, "a": "off"}'],
])('%s is read without a warning', (name, input) => {
  expect(read(name, input).warnings).toEqual([]);
});

test.each<[string, (levels: number) => string]>([
  ['lists.json', (levels) => `${'['.repeat(levels)}1${']'.repeat(levels)}`],
  ['flow.yaml', (levels) => `${'{a: '.repeat(levels)}1${'}'.repeat(levels)}`],
  ['block.yaml', (levels) => `${'- '.repeat(levels)}1`],
])('%s is read up to the stated depth', (name, nest) => {
  expect(JSON.stringify(read(name, nest(128)).value).match(/[[{]/g)).toHaveLength(128);
  expect(() => read(name, nest(129))).toThrow('the limit is 128 levels');
});

test.each([
  '# settings\nTOKEN=secret\nDEBUG=false\n',
  'export TOKEN=secret\r\nGREETING="a: b"',
  'secret',
  '# settings\ntoken = "secret"\n[server]\nport = 1',
  '[secret] # main\ntoken = "secret"',
  '; settings\n[server]\ntoken=secret',
  '! settings\nserver.token secret',
])('%j is refused in either format, and is not quoted', (text) => {
  for (const name of ['a.json', 'a.yaml']) {
    expect(() => read(name, text)).toThrow(/^a\.\w+, line \d: (?!.*secret).*(JSON|YAML)/s);
  }
});

test.each([
  ['app.env', '{"PORT": 1}', { PORT: 1 }],
  ['app.env', '"PORT=1"', 'PORT=1'],
  ['block.yaml', '|\n  A=1\n  B=2', 'A=1\nB=2\n'],
  ['line.yaml', '"host=db port=5432"', 'host=db port=5432'],
])('%s with %j is not taken for another format', (name, text, value) => {
  expect(read(name, text).value).toEqual(value);
});

test('aliases cannot multiply a small file into a huge document', () => {
  const levels = Array.from({ length: 40 }, (_, at) => `- &a${at + 1} [*a${at}, *a${at}]`);
  expect(() => read('a.yaml', [`- &a0 ${'x'.repeat(99)}`, ...levels].join('\n'))).toThrow('300 KB');
});

test('an endless stream is read only up to the limit', async () => {
  const chunk = new Uint8Array(65_536);
  let sent = 0;
  async function* endless() {
    for (; ; sent += chunk.length) yield chunk;
  }
  await expect(readBytes(endless(), { name: 'a', format: 'json' })).rejects.toThrow('than 4 MB');
  expect(sent).toBe(INPUT_BYTES_MAX.json);
});
