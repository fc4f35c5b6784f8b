import { expect, test } from 'vitest';
import { onChanges } from '../../../functions/index.ts';

const react = () => {};
const inheriting = Object.create({ 'config.changed': react });

test.each<[string, unknown, string]>([
  ['a bare function', react, "onChanges({ 'config.changed': react })"],
  ['nothing', undefined, 'a plain object'],
  ['a map', new Map([['config.changed', react]]), 'a plain object'],
  ['inherited methods', inheriting, 'a plain object'],
  [
    'an inherited method beside an own one',
    Object.assign(Object.create(inheriting), { 'lock.released': react }),
    'a plain object',
  ],
  ['a misspelled type', { 'config.change': react }, "did you mean 'config.changed'?"],
  ['a type in camel case', { 'lock.released': react, memberLeft: react }, "'group.member-left'?"],
  ['an invented type', { 'lock.released': react, 'job.done': react }, "'job.done': the types"],
  ['the name of a document', { limits: react }, "'limits': the types"],
])('onChanges refuses %s', (_, reactions, advice) => {
  expect(() => onChanges(reactions as never)).toThrow(
    expect.objectContaining({ code: 'invalid-argument', message: expect.stringContaining(advice) }),
  );
});

test('onChanges accepts helpers beside its reactions, and reactions that are off', () => {
  const helpers = { onConfigChanged: react, leader: react, log: react, count: 1 };
  for (const each of [
    {},
    { 'lock.released': undefined },
    { ...helpers, 'config.changed': react },
  ]) {
    expect(onChanges(each as never)).toBeTypeOf('function');
  }
});
