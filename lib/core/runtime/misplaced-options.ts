/**
 * Warnings for arguments that a JavaScript program passes, and a call ignores. Such a call ends
 * its parameters with `...extra: []`. That admits no argument in TypeScript, and keeps the
 * function's `length`, by which test runners decide whether a hook takes a `done` callback.
 */
import { isPlainObject } from '../table/value.ts';
import { warn } from '../util/warn.ts';

/** Where the options of a hold go. */
export const TO_ACQUISITION = 'pass options to its using(), acquire(), or tryAcquire()';
/** Where the options of a call go that gives something back. */
export const TO_INSTANCE =
  'it has no options. To limit the time of each request, pass requestTimeoutMs to new Holdfast()';
/** What to do with the work that is passed to `acquire()`. */
export const TO_USING = 'call using(work, options)';
/** What to do with the listener that is passed to a call which returns an iterable. */
export const TO_LOOP = 'iterate over the result, with for await (const change of ...)';

const DURATION = /^((close|request)?timeout|lease|ttl|keep|hold|grace|drain|delay|wait)(Ms)?$/i;
const SWITCH = /^(force|immediate|wait)$/;

/** `Array.from` and iterators pass only an index. Unlike a lease, an index has counted up from 0. */
let nextIndex = 0;

/**
 * Warns of options after a call's last parameter. Ignores other values, such as the index that `map`
 * and `forEach` pass.
 *
 * @param advice says where the options go
 */
export function warnMisplaced(call: string, [options]: readonly unknown[], advice: string): void {
  for (const [name] of entriesOf(options)) {
    warn('HOLDFAST_UNKNOWN_OPTION', `${call} ignores the option '${name}': ${advice}`);
  }
}

/**
 * The same for a call without parameters. As a listener, a hook, or the callback of `then`, such a
 * call gets any event or result. So an object counts only if each of its fields looks like an option.
 */
export function warnIfOptions(call: string, extra: readonly unknown[], advice: string): void {
  if (entriesOf(extra[0]).every(looksLikeOption)) warnMisplaced(call, extra, advice);
}

/** The same for the `release()` of a hold, which can't give back only some of its permits. */
export function warnOfReleaseOptions(extra: readonly unknown[]): void {
  const [first, ...others] = entriesOf(extra[0]);
  if (first?.[0] === 'permits' && others.length === 0) {
    warnMisplaced('release()', extra, 'it frees all permits. Call acquire() once for each part');
  } else warnIfOptions('release()', extra, TO_INSTANCE);
}

/**
 * The same for a call that only names a resource, where other libraries take a lease or the work.
 *
 * @param method the method of the result that runs work, up to its options: `using(work`
 */
export function warnAfterName(
  call: string,
  extra: readonly unknown[],
  advice: string,
  method = 'using(work',
): void {
  if (extra.length === 0) return;
  const right = `call ${call.replace('()', '(...)')}.${method}`;
  if (warnIfCallback(call, extra, `${right})`)) return;
  if (warnIfNumber(call, extra, `it acquires nothing, so ${right}, { leaseMs })`)) return;
  warnMisplaced(call, extra, advice);
}

/** Warns of a function that the call never runs, and returns true if there is one. */
export function warnIfCallback(call: string, given: readonly unknown[], advice: string): boolean {
  // The context that Vitest passes to a hook is a function with a `signal`.
  const isFound = given.some((each) => typeof each === 'function' && !('signal' in each));
  if (isFound) warn('HOLDFAST_UNKNOWN_OPTION', `${call} never runs the function: ${advice}`);
  return isFound;
}

/** Warns of a number in place of options, and returns true if there is one. An index is none. */
export function warnIfNumber(
  call: string,
  [value, list]: readonly unknown[],
  advice: string,
): boolean {
  // `map` and `forEach` pass their collection after the index.
  if (typeof value !== 'number' || Symbol.iterator in Object(list)) return false;
  if (value === nextIndex) nextIndex += 1;
  if (value < nextIndex) return false;
  warn('HOLDFAST_UNKNOWN_OPTION', `${call} ignores the number: ${advice}`);
  return true;
}

function entriesOf(options: unknown): [name: string, value: unknown][] {
  if (!isPlainObject(options)) return [];
  return Object.entries(options).filter(([, value]) => value !== undefined);
}

function looksLikeOption([name, value]: [string, unknown]): boolean {
  if (typeof value === 'number') return DURATION.test(name);
  if (typeof value === 'boolean') return SWITCH.test(name);
  if (typeof value === 'string') return name === 'tableName' || name === 'table';
  return value instanceof AbortSignal;
}
