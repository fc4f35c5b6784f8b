import { expect, test } from 'vitest';
import { loadLibrary } from '../mutation/load.ts';
import { captureWarnings } from '../support/stage/warnings.ts';
import { callEdited } from './accidents.ts';
import { CALLS, EXEMPT } from './calls.ts';
import { publishedCalls } from './published-calls.ts';
import { BOTH } from './subject.ts';
import { SUBJECTS } from './subjects.ts';

const published = publishedCalls();

test('the list of calls has every published call, and no other', () => {
  const listed = [...Object.keys(CALLS), ...Object.values(EXEMPT).flat()];
  expect(listed.toSorted()).toEqual([...published.keys()].toSorted());
});

test('the matrix has every listed call that waits for the table', () => {
  const others = Object.keys(CALLS).filter((name) => !(name in SUBJECTS));
  const withoutRequests = ['Hold.whenEnded', 'Balancer.using', 'Balancer.withRetries'];
  expect(others.filter((name) => published.get(name)?.isAsynchronous)).toEqual(withoutRequests);
});

test('each listed call that creates something from the instance is a factory', () => {
  const factories = [...published].filter(
    ([name, { isAsynchronous }]) => !isAsynchronous && name in CALLS && !name.includes('.'),
  );
  // A schedule is no factory: its work goes on until the program stops it.
  const others = factories.map(([name]) => name).filter((name) => CALLS[name]?.make === undefined);
  expect(others).toEqual(['schedule']);
});

test('the matrix tries timeoutMs and signal on every call whose types have them', () => {
  // The signal of drain() doesn't end the call: it makes the member leave sooner.
  const subjects = Object.entries(SUBJECTS).filter(([name]) => name !== 'Membership.drain');
  const optionsOf = (name: string) => BOTH.filter((it) => published.get(name)?.options.has(it));
  const typed = subjects.map(([name]) => [name, optionsOf(name)]);
  const tried = subjects.map(([name, { takes = [] }]) => [name, takes]);
  expect(Object.fromEntries(tried)).toEqual(Object.fromEntries(typed));
});

const withOptions = Object.entries(CALLS).flatMap(([name, subject]) => {
  const sample = published.get(name)?.sample;
  return sample === undefined ? [] : [{ name, subject, ...sample }];
});

test.each(withOptions)(
  '$name refuses a misspelled option, and suggests $option',
  async ({ name, subject, position, option }) => {
    const misspell = (given: readonly unknown[]) =>
      Object.assign([...given], {
        [position]: { ...Object(given[position]), [option.toUpperCase()]: 1 },
      });
    // A call that cleans up warns instead of throwing.
    const warnings = captureWarnings();
    const { refusal } = await callEdited(await loadLibrary(), name, subject, misspell);
    expect(refusal ?? warnings.join()).toMatch(
      new RegExp(`(did you mean|its only option is) '${option}'`),
    );
  },
);
