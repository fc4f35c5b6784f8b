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
