/** How V8 reports broken code. Matched as text, because checkers and wrappers keep only that. */
const CRASH = new RegExp(
  [
    'ReferenceError',
    ' is not (defined|a function|a constructor|(async )?iterable)\\b',
    "Cannot access '.+' before initialization",
    'Cannot ((read|set) properties of|destructure|convert undefined or null)',
    "Cannot use 'in' operator",
    'Cannot (read|write) private member',
    'Maximum call stack size exceeded',
  ].join('|'),
);

/** Crashes that were seen since the last test ended. After one, no bug counts as found. */
export const crashes = new Set<unknown>();

/** Records an error or a checker's report if it shows a crash. */
export function noteIfCrash(failure: unknown): void {
  if (isCrash(failure)) crashes.add(failure);
}

/** Like {@link noteIfCrash}, for a child process, whose memory the test can't see. */
export function exitIfCrash(failure: unknown): void {
  if (!isCrash(failure)) return;
  console.error('The planted code has crashed:', failure);
  process.exit(1);
}

function isCrash(failure: unknown): boolean {
  if (typeof failure === 'string') return CRASH.test(failure);
  if (!(failure instanceof Error)) return false;
  // A set visits what is added during the loop, and ends a cycle of causes.
  const chain = new Set([failure]);
  for (const { cause } of chain) if (cause instanceof Error) chain.add(cause);
  return [...chain].some((error) => CRASH.test(String(error)));
}
