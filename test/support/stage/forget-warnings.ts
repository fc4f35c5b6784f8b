import type { Library } from '../../mutation/load.ts';

/** A library that has emitted this many other warnings has forgotten the earlier ones. */
const REMEMBERED_MAX = 1_000;
const { signal } = new AbortController();

let fillers = 0;

/**
 * The library emits each message once, so an earlier program would hide the warnings of this one.
 * Its memory is bounded: this fills it with unknown options of `close()`, which is quicker than
 * loading the library again.
 */
export function forgetWarnings({ Holdfast, MemoryEngine }: Library): void {
  const { emitWarning } = process;
  let emitted = 0;
  process.emitWarning = () => {
    emitted += 1;
  };
  try {
    const holdfast = new Holdfast({ engine: new MemoryEngine(), namespace: 'default' });
    const warnsOf = (...names: string[]) => {
      const before = emitted;
      const options = Object.fromEntries(names.map((name) => [name, signal]));
      Reflect.apply(holdfast.close, holdfast, [options]);
      return emitted > before;
    };
    const [marker = '', ...others] = Array.from(
      { length: REMEMBERED_MAX + 1 },
      () => `${fillers++}`,
    );
    warnsOf(marker);
    warnsOf(...others);
    if (!warnsOf(marker)) throw new Error(`The library remembers over ${REMEMBERED_MAX} warnings.`);
  } finally {
    process.emitWarning = emitWarning;
  }
}
