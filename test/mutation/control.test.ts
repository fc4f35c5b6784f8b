import { afterEach, describe, expect, it } from 'vitest';
import { expectBroken, expectKept, guarantee } from './control.ts';
import { foundBugs } from './coverage.ts';

const BUG = 'join-twice';

// These tests name a bug, but are not its negative control.
afterEach(() => foundBugs.clear());

describe('a scenario without a planted bug', () => {
  it.each([true, { isFirst: true, isOnly: true }])('passes with %o', async (outcome) => {
    await expect(expectKept(Promise.resolve(outcome))).resolves.toBeUndefined();
  });

  it('fails with a sentence if it returns false', async () => {
    await expect(expectKept(false)).rejects.toThrow('broken without a planted bug');
  });

  it('fails with the names of all broken conditions, and of no other', async () => {
    await expect(expectKept({ isFirst: false, isFast: true, isOnly: false })).rejects.toThrow(
      'Broken conditions: isFirst, isOnly.',
    );
  });
});

describe('a control', () => {
  it.each([
    [false, undefined],
    [{ isFirst: true, isOnly: false }, 'isOnly'],
    [{ isFirst: false, isOnly: false }, 'isOnly'],
  ])('finds its bug by %o and the condition %s', async (outcome, condition) => {
    await expectBroken(BUG, Promise.resolve(outcome), condition);
    expect([...foundBugs]).toEqual([BUG]);
  });

  it.each([
    [true, undefined, `is kept with the bug ${BUG}`],
    [false, 'isOnly', 'returns no conditions'],
    [{ isFirst: false, isOnly: true }, 'isOnly', 'which is kept. Broken conditions: isFirst.'],
    [{ isFirst: true, isOnly: true }, 'isOnly', 'which is kept. Broken conditions: none.'],
    [{ isFirst: false, isOnly: false }, undefined, 'no condition. Name one of: isFirst, isOnly.'],
    [{ isOnly: false }, 'isOlny', 'the unknown condition isOlny'],
    [{ isOnly: false }, 'toString', 'the unknown condition toString'],
  ])('finds nothing by %o and the condition %s', async (outcome, condition, message) => {
    await expect(expectBroken(BUG, outcome, condition)).rejects.toThrow(message);
    expect([...foundBugs]).toEqual([]);
  });

  it.each([{ without: [] }, { without: {} }])('needs a bug: %o', (control) => {
    expect(() => guarantee('it', control as never, () => true)).toThrow('needs a planted bug');
  });
});

it.each([
  [{}, 'at least one named condition'],
  [undefined, 'at least one named condition'],
  ['kept', 'at least one named condition'],
  [{ isOnly: undefined }, 'isOnly is no boolean'],
  [{ isOnly: Promise.resolve(false) }, 'isOnly is no boolean'],
])('a scenario that returns %o fails with and without a bug', async (outcome, message) => {
  await expect(expectKept(outcome as never)).rejects.toThrow(message);
  await expect(expectBroken(BUG, outcome as never, 'isOnly')).rejects.toThrow(message);
});
