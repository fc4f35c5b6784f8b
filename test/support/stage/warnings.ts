import { onTestFinished, vi } from 'vitest';
import type { WarningCode } from '../../../lib/core/util/warn.ts';

/** Collects the messages of process warnings until the current test ends, and prints none. */
export function captureWarnings(): readonly string[] {
  const messages: string[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((warning) => {
    messages.push(warning instanceof Error ? warning.message : warning);
  });
  onTestFinished(() => spy.mockRestore());
  return messages;
}

/**
 * Keeps the warnings with this code, or with a matching message, off the screen until the current
 * test ends. Others are still printed. It demands no warning, because the library emits most
 * messages once in a process, which test files share.
 */
export function allowWarning(expected: WarningCode | RegExp): void {
  const { emitWarning } = process;
  process.emitWarning = (warning, ...rest: unknown[]) => {
    const [, code] = rest;
    const isExpected = expected instanceof RegExp ? expected.test(`${warning}`) : code === expected;
    if (!isExpected) Reflect.apply(emitWarning, process, [warning, ...rest]);
  };
  onTestFinished(() => {
    process.emitWarning = emitWarning;
  });
}
