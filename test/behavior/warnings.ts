import type { Library } from '../mutation/load.ts';

/** A library that has emitted this many other warnings has forgotten the earlier ones. */
const REMEMBERED_MAX = 1_000;

let misspellings = 0;

/** Returns the result of `run`, and the codes of the warnings that it has caused. Prints none. */
export async function withWarnings<Result>(
  run: () => Promise<Result> | Result,
  onWarning?: (codeOrError: unknown) => void,
): Promise<{ result: Result; codes: string[] }> {
  const { emitWarning } = process;
  const codes = new Set<string>();
  process.emitWarning = (message: unknown, ...[, code]: unknown[]) => {
    codes.add(typeof code === 'string' ? code : 'a warning without a code');
    onWarning?.(code ?? message);
  };
  try {
    return { result: await run(), codes: [...codes].sort() };
  } finally {
    process.emitWarning = emitWarning;
  }
}

/**
 * A library emits each warning once, so a row would lack those of the rows before it. Misspelled
 * options push them out of its memory. Loading it again for each row would take minutes.
 */
export async function forgetWarnings({ VirtualClock }: Library): Promise<void> {
  const warnsOf = async (options: object) =>
    (await withWarnings(() => new VirtualClock(options))).codes.length > 0;
  const misspelled = () => ({ [misspellings++]: true });
  const probe = misspelled();
  const warnsAtAll = await warnsOf(probe);
  await warnsOf(Object.assign({}, ...Array.from({ length: REMEMBERED_MAX }, misspelled)));
  if (warnsAtAll && !(await warnsOf(probe))) {
    throw new Error(`The library remembers over ${REMEMBERED_MAX} warnings: raise that number.`);
  }
}
