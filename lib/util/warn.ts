/** Messages may contain users' names, so the set of them has to be bounded. */
const REMEMBERED_MAX = 1_000;
const emitted = new Set<string>();

/**
 * Tells the user about a probable mistake that is no reason to fail. Emits a process warning named
 * `HoldfastWarning`, once for each message, so that a call in a loop can't flood the log.
 *
 * @param code stable, for `node --disable-warning=<code>`; listed in `docs/errors.md`
 */
export function warn(code: `HOLDFAST_${string}`, message: string): void {
  if (emitted.has(message)) return;
  if (emitted.size >= REMEMBERED_MAX) emitted.clear();
  emitted.add(message);
  // Node prints it to a terminal, which would obey the control characters of a name.
  const text = message.replace(/\p{C}/gu, (found) => `\\u{${found.codePointAt(0)?.toString(16)}}`);
  process.emitWarning(text, 'HoldfastWarning', code);
}
