import * as fc from 'fast-check';
import type { Item, Message } from '../../../lib/local/engine/dynalite.ts';

/** Random requests as they go over the wire, with every type, function and clause. */

const one = fc.constantFrom;
const NUMBERS = ['0', '1', '-2', '0.1', '2.50', '1e2'];
const TEXTS = ['', 'a', 'ab', 'é', '\uFFFD', '😀'];
const BINARIES = ['AA==', '/w==', '/gE=', '/g=='];

const subset = (members: string[]) => fc.subarray(members, { minLength: 1, maxLength: 3 });
const number = fc.record({ N: one(...NUMBERS) });
const text = fc.record({ S: one(...TEXTS) });
const ordered = fc.oneof(number, text, fc.record({ B: one(...BINARIES) }));
const texts = fc.record({ SS: subset(TEXTS) });
const scalar = fc.oneof(ordered, one({ BOOL: true }, { BOOL: false }, { NULL: true }));
const map = fc.record({ M: fc.record({ a: scalar, b: scalar }, { requiredKeys: [] }) });
const list = fc.record({ L: fc.array(fc.oneof(scalar, map), { minLength: 3, maxLength: 4 }) });
const sets = fc.oneof(
  texts,
  fc.record({ NS: subset(NUMBERS) }),
  fc.record({ BS: subset(BINARIES) }),
);
const value = fc.oneof(scalar, map, list, sets);

/** The attributes `l` and `m` always exist, because dynoxide mishandles paths that lead nowhere. */
const item = fc.record(
  { l: list, m: map, n: number, s: texts, t: text, x: value },
  { requiredKeys: ['l', 'm'] },
);
const values = fc.record({
  ':n': number,
  ':t': text,
  ':o': ordered,
  ':s': texts,
  ':l': list,
  ':x': value,
});

const path = one('n', 's', 't', 'x', 'l[0]', 'l[1]', 'l[2]', 'm.a', 'm.b');
const source = fc.oneof(path, one('l', 'm'));
const constant = one(':n', ':t', ':o', ':s', ':l', ':x');
const spaced = (...parts: (string | fc.Arbitrary<string>)[]) =>
  fc
    .tuple(...parts.map((part) => (typeof part === 'string' ? fc.constant(part) : part)))
    .map((words) => words.join(' '));

const test = fc.oneof(
  spaced(source, one('=', '<>'), constant),
  spaced(source, one('<', '<=', '>', '>='), one(':n', ':t', ':o')),
  spaced(source, 'IN (', constant, ',', constant, ')'),
  spaced('contains(', source, ',', constant, ')'),
  spaced('begins_with(', source, ', :t)'),
  spaced(one('attribute_exists(', 'attribute_not_exists('), source, ')'),
  spaced('size(', one('l', 'm', 's'), ') > :n'),
);
const condition = fc.oneof(
  test,
  spaced('NOT', test),
  spaced(test, 'OR NOT', test, 'AND', test),
  spaced('NOT (', test, one('AND', 'OR'), test, ')'),
);

const assignment = fc.oneof(
  spaced(path, '=', fc.oneof(source, constant)),
  spaced(path, '= n', one('+', '-'), ':n'),
  spaced(path, '= if_not_exists(', source, ',', constant, ')'),
  spaced('x = list_append(', one('l', ':l'), ',', one('l', ':l'), ')'),
);
const clauses = fc.record(
  {
    SET: fc.oneof(assignment, spaced(assignment, ',', assignment)),
    // At most one of a list, because dynoxide shifts the positions after each removal.
    REMOVE: fc.oneof(path, spaced(path, ',', one('n', 'x', 'm.a'))),
    ADD: one('n :n', 's :s', 'x :n', 'x :s'),
    DELETE: one('s :s', 'x :s'),
  },
  { requiredKeys: [] },
);
const update = fc
  .tuple(clauses, fc.subarray(['SET', 'REMOVE', 'ADD', 'DELETE'], { minLength: 1, maxLength: 2 }))
  .map(([all, kept]) => Object.entries(all).filter(([clause]) => kept.includes(clause)))
  .filter((entries) => entries.length > 0)
  .map((entries) => entries.flat().join(' '));
const projection = fc.uniqueArray(path, { minLength: 1, maxLength: 3 }).map((paths) => `${paths}`);

export interface RandomRequest {
  /** Attributes of the item before the request. */
  readonly item: Item;
  readonly operation: string;
  /** Without table and key. */
  readonly input: Message;
}

const request = (operation: string, input: Record<string, fc.Arbitrary<string>>) =>
  fc.tuple(item, fc.record(input), values).map(([item, texts, all]): RandomRequest => {
    const used = Object.entries(all).filter(([name]) => `${Object.values(texts)}`.includes(name));
    const given = used.length > 0 && { ExpressionAttributeValues: Object.fromEntries(used) };
    return { item, operation, input: { ...texts, ...given } };
  });

export const randomRequest: fc.Arbitrary<RandomRequest> = fc.oneof(
  request('UpdateItem', { UpdateExpression: update, ReturnValues: one('ALL_OLD', 'ALL_NEW') }),
  request('UpdateItem', { UpdateExpression: update, ConditionExpression: condition }),
  request('DeleteItem', { ConditionExpression: condition, ReturnValues: one('ALL_OLD') }),
  request('GetItem', { ProjectionExpression: projection }),
  request('Scan', { FilterExpression: condition }),
);
