/**
 * Warnings for arguments that a call accepts, but reads differently than the program means them.
 * These calls were released without a check, so an error could stop a program that runs today.
 */
import { describeValue } from './errors.ts';
import { warn } from './warn.ts';

const SAYS_OFF = /^(false|0|no|off|)$/i;

/** @param reading what the call makes of the value, to follow the word "so" */
export function warnMisread(
  argument: string,
  expected: string,
  got: unknown,
  reading: string,
): void {
  const message = `${argument}: expected ${expected}, got ${describeValue(got)}, so ${reading}`;
  warn('HOLDFAST_MISREAD_ARGUMENT', message);
}

/**
 * Warns of a boolean option that has the opposite effect of what its value says, such as 'false'.
 *
 * @param isOn how the call reads the value
 */
export function warnIfOpposite(argument: string, value: unknown, isOn = Boolean(value)): void {
  if (SAYS_OFF.test(typeof value === 'string' ? value : `${Boolean(value)}`) !== isOn) return;
  warnMisread(argument, 'true or false', value, `it counts as ${isOn}`);
}

/** Warns of a signal in place of options. It has no fields, so it passes for empty options. */
export function warnIfBareSignal(options: unknown): void {
  if (!(options instanceof AbortSignal)) return;
  warnMisread('options', 'an object', options, 'the signal is ignored. Pass { signal }');
}

/**
 * True for a function whose body only runs when its result is iterated. The result is no evidence:
 * an ordinary function may return a generator over data that it has already loaded.
 */
export function isGenerator(callback: unknown): boolean {
  // A deep mock answers `Symbol.toStringTag` with another mock, which `toString` ignores.
  return /GeneratorFunction/.test(Object.prototype.toString.call(callback));
}

/** @param owner the call or the option that takes the callback */
export function warnIfGenerator(owner: string, callback: unknown): void {
  if (!isGenerator(callback)) return;
  const message = `${owner}: a generator function runs too late, or never. Pass an async function`;
  warn('HOLDFAST_GENERATOR_CALLBACK', message);
}
