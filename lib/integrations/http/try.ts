/** Calls a function whose error only means that its input is of another kind. */
export function tryOrUndefined<Value>(call: () => Value): Value | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}
