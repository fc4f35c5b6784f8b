import { describe, expect, it } from 'vitest';
import { valueAt, withValue } from '../../../../../lib/config/paths.ts';
import { formatPath } from '../../../../../tools/admin/document/paths.ts';

describe('a path in a document', () => {
  it.each(['constructor', 'hosts.length', 'hosts.0.0', 'none.a'])('finds nothing at %s', (key) => {
    expect(valueAt({ hosts: ['a'], none: null }, key.split('.'))).toBeUndefined();
  });

  it('changes or removes one value of a copy', () => {
    const document = { pools: [{ min: 1, max: 2 }] };
    expect(withValue(document, ['pools', '0', 'max'], 3)).toEqual({ pools: [{ min: 1, max: 3 }] });
    expect(withValue(document, ['pools', 0, 'max'], undefined)).toStrictEqual({
      pools: [{ min: 1 }],
    });
    expect(document).toEqual({ pools: [{ min: 1, max: 2 }] });
  });

  it('takes __proto__ for an ordinary key', () => {
    expect(JSON.stringify(withValue({}, ['__proto__', 'a'], 1))).toBe('{"__proto__":{"a":1}}');
  });

  it('is printed without control characters', () => {
    expect(formatPath(['a\u001b[2J', 0])).toBe('"a\\u001b[2J".0');
  });
});
