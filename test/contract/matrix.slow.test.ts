/**
 * Every public asynchronous call against every rule of `docs/reference/calls.md` that applies to
 * it.
 */
import { describe, expect, test } from 'vitest';
import { loadLibrary } from '../mutation/load.ts';
import { checkValue, passingFaults, RULES, roundTrip } from './rules.ts';
import { BACKGROUND, STORES, SUBJECTS } from './subjects.ts';
import { Trial } from './trial.ts';

const lib = await loadLibrary();

describe.each(Object.entries(RULES))('%s', (_, { appliesTo, check }) => {
  for (const [name, subject] of Object.entries(SUBJECTS).filter(([, it]) => appliesTo(it))) {
    test(name, () => check(lib, subject));
  }
});

test.each(Object.entries(BACKGROUND))('%s goes on after passing faults', async (_, open) => {
  const trial = new Trial(lib);
  const works = await trial.stage.run(open(trial.context));
  await passingFaults(trial);
  await trial.stage.advance(10_000);
  expect(await trial.stage.run(works())).toBe(true);
});

describe.each(Object.keys(STORES))('the value of %s', (store) => {
  test('comes back as it went in', async () => {
    const value = {
      text: ['', ' é😀', '1'],
      numbers: [0, -1.5, 2 ** 53 - 1],
      'a.b': [null, {}, []],
    };
    expect(await roundTrip(lib, store, value)).toEqual(value);
  });

  test.each([
    ['__proto__', JSON.parse('{"__proto__":{"a":1}}')],
    ['NaN', Number.NaN],
    ['a map', new Map([['a', 1]])],
    ['a function', () => {}],
    ['a hole', [undefined]],
  ])('keeps %s, or refuses it with its path', (_, inner) => checkValue(lib, store, inner));
});
