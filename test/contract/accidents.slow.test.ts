/** Every listed call, with values that programs produce by accident. */
import { expect, onTestFinished, test } from 'vitest';
import { expectFound } from '../mutation/control.ts';
import { type Library, loadLibrary } from '../mutation/load.ts';
import { findMishandled } from './accident-rules.ts';
import { CALLS } from './calls.ts';
import type { Subject } from './subject.ts';

/** Accidents that are harmless, with the reason. */
const HARMLESS: Readonly<Record<string, RegExp>> = {
  'ignores these options, so that a claim can be passed back as it is':
    /^(Claims\.(extend|release)|Transaction\.releaseClaim): (until|leaseMs) = 'false'/,
  'is valid, but the stored state needs `force`':
    /^(OnceControl\.cancel|ScheduleControl\.retry): (force|argument 2) = .*after a request/,
};

async function sweep(lib: Library, name: string): Promise<string[]> {
  // A spy would record each of many thousands of calls.
  const warnings: string[] = [];
  const { emitWarning } = process;
  process.emitWarning = (warning) => void warnings.push(`${warning}`);
  onTestFinished(() => {
    process.emitWarning = emitWarning;
  });
  const found = await findMishandled(lib, name, CALLS[name] as Subject, warnings);
  const isHarmless = (each: string) => Object.values(HARMLESS).some((it) => it.test(each));
  return found.map((each) => `${name}: ${each}`).filter((each) => !isHarmless(each));
}

test.each(Object.keys(CALLS))('%s refuses an accidental value, or warns of it', async (name) => {
  expect(await sweep(await loadLibrary(), name)).toEqual([]);
});

test.each([
  ['generator-passes-in-silence', 'Holdable.using', 'a generator: no complaint'],
  ['signal-passes-for-options', 'Holdable.acquire', 'a signal: no complaint'],
  ['false-is-on-in-silence', 'schedule', "overlap = 'false'"],
  ['any-value-is-a-version', 'Config.diff', "'1': version-missing"],
] as const)('the sweep finds the bug %s', async (bug, name, expected) => {
  expectFound(bug, await sweep(await loadLibrary(bug), name), expected);
});
