/** The flags that the long checks share. A wrong value throws a `RangeError` that names its flag. */
import { Option } from '@commander-js/extra-typings';
import { LATEST_RELEASE, type Release } from '../support/git/releases.ts';
import { wholeNumber } from '../support/runner/whole-number.ts';

/** The value of `--seeds`. Without `last`, the check's size decides where they end. */
export interface Seeds {
  readonly first: number;
  readonly last?: number | undefined;
}

/** Both ends are included. */
export interface SeedRange {
  readonly first: number;
  readonly last: number;
}

/** Declares a flag whose value `read` checks and converts. */
export function flag<Usage extends string, Value>(
  usage: Usage,
  description: string,
  read: (name: string, given: string) => Value,
) {
  const option = new Option(usage, description);
  return option.argParser((given) => read(option.long ?? usage, given));
}

/** Declares another spelling of the flag `--<target>`, which the help leaves out. */
export function alias<Usage extends string, Value>(
  usage: Usage,
  target: string,
  read: (name: string, given: string) => Value,
) {
  return flag(usage, '', read).hideHelp().conflicts(target);
}

export const text = (_name: string, given: string): string => given;
export const fromOne = (name: string, given: string): number => wholeNumber(name, given);
export const fromZero = (name: string, given: string): number => wholeNumber(name, given, 0);

export function positive(name: string, given: string): number {
  if (Number(given) > 0 && Number.isFinite(Number(given))) return Number(given);
  throw new RangeError(`${name} takes a number above 0, not '${given}'.`);
}

export function pattern(name: string, given: string): RegExp {
  try {
    return new RegExp(given);
  } catch {
    throw new RangeError(`${name} takes a regular expression, not '${given}'.`);
  }
}

export function release(name: string, given: string): Release {
  if (given === LATEST_RELEASE) return given;
  throw new RangeError(`${name} takes only ${LATEST_RELEASE}, not '${given}'.`);
}

export function readSeeds(name: string, given: string): Seeds {
  const [, from, to = from] = /^(\d+)(?:\.\.(\d*))?$/.exec(given) ?? [];
  const first = Number(from);
  const last = to === '' ? undefined : Number(to);
  if ([first, last ?? first].every(Number.isSafeInteger) && first <= (last ?? first)) {
    return { first, last };
  }
  throw new RangeError(
    `${name} takes a seed or a range, such as 7, 1..100, or 7.., not '${given}'.`,
  );
}

export function oneSeed(name: string, given: string): SeedRange {
  const seed = fromZero(name, given);
  return { first: seed, last: seed };
}

/** Returns the seeds, or `count` of them if their range has no end. */
export function rangeOf({ first, last }: Seeds, count: number): SeedRange {
  return { first, last: last ?? first + count - 1 };
}

/** Like `rangeOf`, for a check whose `--count` counts seeds, and so may contradict `--seeds`. */
export function countedRange(seeds: Seeds, count: number | undefined, usual: number): SeedRange {
  if (seeds.last !== undefined && count !== undefined) {
    throw new RangeError(`With --count, leave the range open: --seeds ${seeds.first}..`);
  }
  return rangeOf(seeds, count ?? usual);
}

export function* eachSeed({ first, last }: SeedRange): Generator<number> {
  for (let seed = first; seed <= last; seed += 1) yield seed;
}

/** Declares `--only` for a check that takes one. A second would silently replace the first. */
export function only<Value>(description: string, read: (name: string, given: string) => Value) {
  return new Option('--only <part>', description).argParser<Value>((given, previous) => {
    if (previous !== undefined) throw new RangeError('This check takes --only once.');
    return read('--only', given);
  });
}

/** Declares a flag that can be repeated. */
export function repeatable<Usage extends string>(usage: Usage, description: string) {
  return new Option(usage, `${description}. Can be repeated`).argParser<readonly string[]>(
    (given, previous = []) => [...previous, given],
  );
}

export const seeds = (description: string) => flag('--seeds <A..B>', description, readSeeds);
export const count = (description: string) => flag('--count <n>', description, fromOne);
export const planted = (description: string) => flag('--planted <bug>', description, text);
export const write = (path: string) => new Option('--write', `writes the results to ${path}`);
export const noWrite = () => new Option('--no-write').hideHelp();

export const firstSeed = () =>
  alias('--first-seed <n>', 'seeds', (name, given): Seeds => ({ first: fromOne(name, given) }));

export const processes = () =>
  flag('--processes <n>', 'how many to run at once (one a core)', fromOne);

export const minutes = (description: string) =>
  flag('--minutes <n>', description, (name, given) => {
    if (given !== '' && Number(given) >= 0) return Number(given);
    throw new RangeError(`${name} takes a number from 0, not '${given}'.`);
  });
