import { beforeAll, expect, test } from 'vitest';
import { findMisfits, type Misfit } from './compile.ts';
import type { Mutant } from './mutant.ts';
import { MUTANTS } from './mutants.ts';

const CONTROLS = [
  ['unknown-name', 'return gone;', "Cannot find name 'gone'"],
  ['unknown-shorthand', 'return { gone };', "shorthand property 'gone'"],
  ['unknown-module', "return import('./gone.ts');", "Cannot find module './gone.ts'"],
  ['stale-private-name', 'this.#gone();', "'#gone'"],
  ['stale-method', 'this.gone();', "Property 'gone' does not exist"],
  ['missing-argument', 'this.shorten();', 'Expected 1 arguments, but got 0'],
  ['extra-argument', 'this.shorten(1, 2);', 'Expected 1 arguments, but got 2'],
] as const;

const controls = CONTROLS.map(([name, code]): Mutant => {
  const find = 'export class CallDeadline {';
  const replace = `${find} planted() { ${code} }`;
  return { name, realBug: 'a control', file: 'lib/core/scope/deadline.ts', find, replace };
});

let misfits: readonly Misfit[];

// The controls are in the same run as the bugs, and so show that this run has checked types.
beforeAll(() => {
  misfits = findMisfits([...MUTANTS, ...controls]);
}, 300_000);

test('planted bugs use only names that exist, with the right counts of arguments', () => {
  expect(misfits.filter(({ bug }) => MUTANTS.some(({ name }) => name === bug))).toEqual([]);
});

test.each(CONTROLS)('compiling the planted bugs finds the control %s', (bug, _, error) => {
  expect(misfits).toContainEqual({ bug, error: expect.stringContaining(error) });
});
